package api

import (
	"context"
	"net"
	"syscall"
)

// A probe must not reach the server's program: OpenSSH and MariaDB block addresses that connect without logging in.
// So a probe's socket holds back the last ACK of the handshake, and sends a reset when it is closed. The server's
// kernel then drops the half-open connection, and accept(2) never returns it.
//
// Linux holds the ACK back for 200 ms, so the socket must be closed right after it connects. Other systems send the
// ACK immediately, and the program can see a connection that is reset.

// dialQuietly is the default Dial of probes.
func dialQuietly(ctx context.Context, network, addr string) (net.Conn, error) {
	dialer := net.Dialer{KeepAlive: -1}
	dialer.Control = func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) { makeQuiet(int(fd)) })
	}
	return dialer.DialContext(ctx, network, addr)
}

// makeQuiet prepares a probe's socket before it connects. It ignores errors, because a probe that the server notices
// is better than a false alarm.
func makeQuiet(fd int) {
	holdBackACK(fd)
	syscall.SetsockoptLinger(fd, syscall.SOL_SOCKET, syscall.SO_LINGER, &syscall.Linger{Onoff: 1, Linger: 0})
}
