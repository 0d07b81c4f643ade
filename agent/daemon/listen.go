package daemon

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"

	"are-we-alive/agent/host"
	"are-we-alive/pkg/awa"
)

// onLoopback reports whether an agent's HOST[:PORT] is a loopback address.
func onLoopback(addr string) bool {
	name, _, err := awa.ParseAddr(addr, awa.DefaultPort)
	return err == nil && isLoopback(name)
}

// JoinsOthers reports whether the agents to join are on other machines.
func (c Config) JoinsOthers() bool {
	return len(c.Join) > 0 && !slices.ContainsFunc(c.Join, onLoopback)
}

// listenAddr is the address to listen on.
func (c Config) listenAddr() (string, error) {
	name, number, err := splitListen(c.Listen, cmp.Or(c.Port, awa.DefaultPort))
	if err != nil {
		return "", err
	}
	if c.KeyFile != "" || c.Insecure {
		return net.JoinHostPort(name, number), nil
	}
	if c.Listen == "" {
		name = c.Host
	}
	if !isLoopback(name) {
		remedy := "make the cluster's key with awa-agent key new"
		if len(c.Join) > 0 {
			remedy = "copy " + awa.ClusterKeyFile + " from another server of the cluster"
		}
		return "", fmt.Errorf("there is no key, so anyone who reaches %s could change the node list: %s, use "+
			"127.0.0.1 for a trial (--my-host 127.0.0.1), or --insecure on a trusted network",
			cmp.Or(name, "every address of this server"), remedy)
	}
	return net.JoinHostPort(name, number), nil
}

// insecure reports whether the agent runs without a key and can listen on any address.
func (c Config) insecure() bool { return c.Insecure && c.KeyFile == "" }

// splitListen splits ADDR, ADDR:PORT or :PORT. The port can be 0, and defaults to defaultPort.
func splitListen(addr string, defaultPort awa.Port) (name, port string, err error) {
	name, port, err = net.SplitHostPort(addr)
	if err != nil {
		return strings.Trim(addr, "[]"), defaultPort.String(), nil
	}
	if port != "0" {
		_, err = awa.ParsePort(port)
	}
	return name, port, err
}

// isLoopback reports whether a host can only be reached from this machine.
func isLoopback(name string) bool {
	if ip := net.ParseIP(name); ip != nil {
		return ip.IsLoopback()
	}
	if name == "" {
		return false
	}
	ips, err := net.LookupIP(name)
	return err == nil && !slices.ContainsFunc(ips, func(ip net.IP) bool { return !ip.IsLoopback() })
}

// listen opens the port.
func (d *Daemon) listen() error {
	addr, err := d.cfg.listenAddr()
	if err != nil {
		return err
	}
	if d.cfg.Listener != nil {
		d.ln = d.cfg.Listener
		return nil
	}
	d.ln, err = net.Listen("tcp", addr)
	if err != nil {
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
	// A server's own name often resolves to 127.0.1.1, so also listen where local clients look by default.
	defaultAddr := net.JoinHostPort(awa.DefaultAgent, fmt.Sprint(at.Port))
	if defaultAddr == at.String() {
		return nil
	}
	also, err := net.Listen("tcp", defaultAddr)
	if err != nil {
		d.log.Info("the default address is in use: listening on my_host only", "addr", at.String(), "error", err)
		return nil
	}
	d.ln = host.Join(d.ln, also)
	return nil
}

// listenError explains why a port can't be opened, and names the flag that changes the address or port.
func listenError(what, addr, hostFlag, portFlag string, err error) error {
	name, port, _ := net.SplitHostPort(addr)
	switch {
	case host.IsTaken(err):
		return takenError{fmt.Sprintf("open %s: %s uses port %s. Stop it, or choose another port with %s. See: sudo "+
			"ss -tanp sport = :%[3]s", what, host.UserOf(addr), port, portFlag)}
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("open %s: this server does not have the address %s (see ip address): correct %s", what, name, hostFlag)
	}
	return fmt.Errorf("open %s: %w", what, err)
}

// takenError says that another program has the port.
type takenError struct{ text string }

// Error implements error.
func (e takenError) Error() string { return e.text }

// Unwrap returns the cause.
func (e takenError) Unwrap() error { return syscall.EADDRINUSE }
