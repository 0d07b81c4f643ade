package host

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// UserOf finds the process that listens on a port, or uses it as a source port.
func TestUserOf(t *testing.T) {
	if _, err := os.Stat("/proc/net/tcp"); err != nil {
		testaid.Skip(t, err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	defer ln.Close()
	// A source port that the kernel picks can be shared with another program's connection.
	var conn net.Conn
	testaid.Await(t, time.Minute, func() error { // unlike a listener, a connection can't take a port in TIME_WAIT
		from, err := net.ResolveTCPAddr("tcp", testaid.FreeAddr(t))
		testaid.NoError(t, err)
		conn, err = (&net.Dialer{LocalAddr: from}).Dial("tcp", ln.Addr().String())
		return err
	})
	defer conn.Close()
	conn.(*net.TCPConn).SetLinger(0) // so that the port is free for the next run
	_, taken := net.Listen("tcp", conn.LocalAddr().String())
	if !IsTaken(taken) {
		t.Errorf("the port of a connection: %v", taken)
	}
	for _, addr := range []net.Addr{ln.Addr(), conn.LocalAddr()} {
		if got, want := UserOf(addr.String()), fmt.Sprintf(" (process %d)", os.Getpid()); !strings.HasSuffix(got, want) {
			t.Errorf("%v: %q, want …%q", addr, got, want)
		}
	}
	if got := UserOf(testaid.FreeAddr(t)); got != "another program" {
		t.Errorf("a free port: %q", got)
	}
}

// A joined listener accepts connections on both ports, even if the second port was taken at first.
func TestListeners(t *testing.T) {
	t.Parallel()
	open := func() net.Listener {
		ln, err := net.Listen("tcp", testaid.FreeAddr(t)) // no other test takes this port after it is closed
		testaid.NoError(t, err)
		return ln
	}
	first, also := open(), open()
	opened := make(chan struct{})
	late := ListenLate(also.Addr().String(), func() { close(opened) })
	testaid.NoError(t, also.Close())
	both := Join(first, late)
	<-opened
	if both.Addr() != first.Addr() {
		t.Errorf("the address is %v, want %v", both.Addr(), first.Addr())
	}
	for _, ln := range []net.Listener{first, also, first} {
		client, err := net.Dial("tcp", ln.Addr().String())
		testaid.NoError(t, err)
		conn, err := both.Accept()
		testaid.NoError(t, err)
		if conn.LocalAddr().String() != ln.Addr().String() {
			t.Errorf("a connection to %v is accepted at %v", ln.Addr(), conn.LocalAddr())
		}
		client.Close()
		conn.Close()
	}
	if err := both.Close(); err != nil {
		t.Error(err)
	}
	if _, err := both.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("closed, it fails with %v", err)
	}
	for _, ln := range []net.Listener{first, also} {
		if conn, err := net.Dial("tcp", ln.Addr().String()); err == nil {
			conn.Close()
			t.Errorf("%v is still open", ln.Addr())
		}
	}
}

// Callers returns the hosts that are connected to a local port.
func TestCallers(t *testing.T) {
	for listen, host := range map[string]string{"127.0.0.1": "127.0.0.1", "::1": "::1", "": "127.0.0.1"} {
		t.Run(listen, func(t *testing.T) {
			_, port, _ := net.SplitHostPort(testaid.FreeAddr(t)) // the port is free on all addresses
			l, err := net.Listen("tcp", net.JoinHostPort(listen, port))
			if err != nil {
				testaid.Skip(t, err)
			}
			defer l.Close()
			if got := Callers(l.Addr().String()); len(got) > 0 {
				t.Errorf("before anybody calls, %v do", got)
			}
			conn, err := net.Dial("tcp", net.JoinHostPort(host, port))
			testaid.NoError(t, err)
			defer conn.Close()
			if got := Callers(l.Addr().String()); len(got) != 1 || got[0] != host {
				t.Errorf("%v call, want %s", got, host)
			}
		})
	}
}
