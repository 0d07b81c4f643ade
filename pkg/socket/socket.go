// Package socket reads what the kernel knows about a TCP connection. The kernel receives packets even while a process
// waits for a processor, so its times separate the network from a busy server. Only Linux has them. It also reduces
// network errors to their causes. The package is internal to this project.
package socket

import (
	"net"
	"syscall"
)

// Of returns the socket below TLS and other layers. ok is false for a connection without one.
func Of(conn net.Conn) (socket syscall.Conn, ok bool) {
	if above, isLayer := conn.(interface{ NetConn() net.Conn }); isLayer {
		return Of(above.NetConn())
	}
	socket, ok = conn.(syscall.Conn)
	return socket, ok
}
