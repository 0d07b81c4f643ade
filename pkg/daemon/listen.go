package daemon

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"

	"are-we-alive/pkg/awa"
)

// onLoopback reports whether an address of an agent is one of this machine alone.
func onLoopback(addr string) bool {
	host, _, err := awa.ParseAddr(addr, awa.DefaultPort)
	return err == nil && isLoopback(host)
}

// JoinsOthers reports whether the agents to join are on other machines.
func (c Config) JoinsOthers() bool {
	return len(c.Join) > 0 && !slices.ContainsFunc(c.Join, onLoopback)
}

// listenAddr is the address to listen on.
func (c Config) listenAddr() (string, error) {
	host, port := strings.Trim(c.Listen, "[]"), c.Port
	if port == 0 {
		port = awa.DefaultPort
	}
	number := port.String()
	if h, p, err := net.SplitHostPort(c.Listen); err == nil {
		host, number = h, p
		if _, err := awa.ParsePort(p); err != nil && p != "0" {
			return "", err
		}
	}
	if c.KeyFile != "" || c.Insecure {
		return net.JoinHostPort(host, number), nil
	}
	if c.Listen == "" {
		host = c.Host
	}
	if !isLoopback(host) {
		get := "make the cluster's key with awa-agent key new"
		if len(c.Join) > 0 {
			get = "copy " + awa.ClusterKeyFile + " from another server of the cluster"
		}
		return "", fmt.Errorf("there is no key, so anyone who reaches %s could change the node list: %s, use "+
			"127.0.0.1 for a trial (--my-host 127.0.0.1), or --insecure on a trusted network",
			describe(host), get)
	}
	return net.JoinHostPort(host, number), nil
}

// insecure reports whether everybody may do everything, at any address.
func (c Config) insecure() bool { return c.Insecure && c.KeyFile == "" }

func describe(host string) string {
	if host == "" {
		return "every address of this server"
	}
	return host
}

// isLoopback reports whether a host can only be reached from this machine.
func isLoopback(host string) bool {
	if ip := net.ParseIP(host); ip != nil {
		return ip.IsLoopback()
	}
	if host == "" {
		return false
	}
	ips, err := net.LookupIP(host)
	return err == nil && !slices.ContainsFunc(ips, func(ip net.IP) bool { return !ip.IsLoopback() })
}

// listen opens the port.
func (d *Daemon) listen() error {
	addr, err := d.cfg.listenAddr()
	if err != nil {
		return err
	}
	if d.ln = d.cfg.Listener; d.ln != nil {
		return nil
	}
	if d.ln, err = net.Listen("tcp", addr); err != nil {
		hostFlag, portFlag := "--listen", "--my-port"
		if d.cfg.Listen == "" {
			hostFlag = "--my-host"
		} else if _, _, err := net.SplitHostPort(d.cfg.Listen); err == nil {
			portFlag = "--listen"
		}
		return listenError("the port", addr, hostFlag, portFlag, err)
	}
	at, ok := d.ln.Addr().(*net.TCPAddr)
	if !ok || d.cfg.Listen != "" || !at.IP.IsLoopback() {
		return nil
	}
	// The host's own name often is 127.0.1.1 for itself, where nobody looks for an agent.
	usual := net.JoinHostPort(awa.DefaultAgent, fmt.Sprint(at.Port))
	if usual == at.String() {
		return nil
	}
	also, err := net.Listen("tcp", usual)
	if err != nil {
		d.log.Info("the default address is in use: listening on my_host only", "addr", at.String(), "error", err)
		return nil
	}
	d.ln = newListeners(d.ln, also)
	return nil
}

// listenError says why a port can't be opened, and which flag names another address or another port.
func listenError(what, addr, hostFlag, portFlag string, err error) error {
	host, port, _ := net.SplitHostPort(addr)
	switch {
	case isTaken(err):
		return takenError{fmt.Sprintf("open %s: %s uses port %s. Stop it, or choose another port with %s. See: sudo "+
			"ss -tanp sport = :%[3]s", what, userOf(addr), port, portFlag)}
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("open %s: this server does not have the address %s (see ip address): correct %s", what, host, hostFlag)
	}
	return fmt.Errorf("open %s: %w", what, err)
}

// takenError says that another program has the port.
type takenError struct{ text string }

// Error implements error.
func (e takenError) Error() string { return e.text }

// Unwrap returns the cause.
func (e takenError) Unwrap() error { return syscall.EADDRINUSE }

// listeners are two listeners as one, which has the address of the first.
type listeners struct {
	net.Listener
	also     net.Listener
	accepted chan accepted
	closed   chan struct{}
	close    func() error
}

// accepted is what an Accept returned.
type accepted struct {
	conn net.Conn
	err  error
}

func newListeners(first, also net.Listener) *listeners {
	l := &listeners{Listener: first, also: also, accepted: make(chan accepted), closed: make(chan struct{})}
	l.close = sync.OnceValue(func() error {
		close(l.closed)
		return errors.Join(first.Close(), also.Close())
	})
	for _, ln := range []net.Listener{first, also} {
		go l.acceptFrom(ln)
	}
	return l
}

// acceptFrom passes on what a listener accepts, until it is closed.
func (l *listeners) acceptFrom(ln net.Listener) {
	for {
		conn, err := ln.Accept()
		select {
		case l.accepted <- accepted{conn, err}:
		case <-l.closed:
			if conn != nil {
				conn.Close()
			}
			return
		}
		if errors.Is(err, net.ErrClosed) {
			return
		}
	}
}

// Accept implements net.Listener.
func (l *listeners) Accept() (net.Conn, error) {
	select {
	case a := <-l.accepted:
		return a.conn, a.err
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *listeners) Close() error { return l.close() }
