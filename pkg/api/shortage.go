package api

import (
	"errors"
	"net"
	"syscall"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/socket"
)

// errNoPermit is the error of a call that timed out waiting for a descriptor.
var errNoPermit = awa.Faultf(awa.ErrShortage, "no file descriptor became free in time: raise LimitNOFILE= or ulimit -n")

// blameShortage turns a timeout into awa.ErrShortage if the call spent a quarter or more of its time waiting for a
// descriptor. Such a timeout proves nothing about the node.
func blameShortage(err error, waited time.Duration, began time.Time) error {
	ping, ok := errors.AsType[*awa.PingError](err)
	timedOut := ok && errors.Is(ping.Err, socket.ErrNoAnswer)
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
