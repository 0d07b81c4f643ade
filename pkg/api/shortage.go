package api

import (
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/socket"
)

// A lack of local resources has its own error, awa.ErrShortage, so that it is not mistaken for a dead node.

// shortageOf returns an awa.ErrShortage with advice if dialing addr failed for lack of resources, and otherwise nil.
func shortageOf(err error, addr string) error {
	why := ""
	switch {
	case errors.Is(err, syscall.EMFILE):
		why = "too many open files: raise LimitNOFILE= in the systemd unit, or ulimit -n"
	case errors.Is(err, syscall.ENFILE):
		why = "too many open files in system: raise the sysctl fs.file-max, or find what uses them with lsof"
	case errors.Is(err, syscall.ENOBUFS), errors.Is(err, syscall.ENOMEM):
		why = "the system has no memory left for a connection: find out what uses it"
	case errors.Is(err, syscall.EADDRNOTAVAIL) && hasSource(addr):
		why = "no local port left: raise the sysctl net.ipv4.ip_local_port_range, or find what uses them with ss -tan"
	default:
		return nil
	}
	return &awa.Fault{Code: awa.ErrShortage, Text: why}
}

// hasSource reports whether the system has a source address for addr. EADDRNOTAVAIL also occurs if it has none, such as
// for ::1 with IPv6 off, and then the node is permanently unreachable from here. The test connects a UDP socket, which
// needs the same source address but sends nothing.
func hasSource(addr string) bool {
	c, err := net.Dial("udp", addr)
	if err != nil {
		return false
	}
	c.Close()
	return true
}

// outOfFiles tries to open a file and returns the error. A lookup can fail because /etc/hosts could not be opened.
func outOfFiles() error {
	f, err := os.Open(os.DevNull)
	if err != nil {
		return err
	}
	f.Close()
	return nil
}

// errNoPermit is the error of a call that timed out waiting for a descriptor.
var errNoPermit = awa.Faultf(awa.ErrShortage, "no file descriptor became free in time: raise LimitNOFILE= or ulimit -n")

// blameShortage turns a timeout into awa.ErrShortage if the call spent a quarter or more of its time waiting for a
// descriptor. Such a timeout proves nothing about the node.
func blameShortage(err error, waited time.Duration, began time.Time) error {
	ping, ok := errors.AsType[*awa.PingError](err)
	timedOut := ok && errors.Is(ping.Err, errNoAnswer)
	waitedLong := waited != 0 && waited >= time.Since(began)/4
	if !timedOut || !waitedLong {
		return err
	}
	return &awa.PingError{Stage: ping.Stage, Err: errNoPermit}
}

// stillOpen reports whether the peer has neither closed an idle connection nor sent data, as far as the kernel knows. A
// connection that can't be inspected counts as open.
func stillOpen(conn net.Conn) bool {
	c, ok := socket.Of(conn)
	if !ok {
		return true
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return false
	}
	var peeked error
	err = raw.Read(func(fd uintptr) bool {
		var one [1]byte
		_, _, peeked = syscall.Recvfrom(int(fd), one[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		return true
	})
	return err == nil && errors.Is(peeked, syscall.EAGAIN)
}
