package socket

import (
	"net"
	"time"
)

// Delivery is what the kernel knows about the data that was written to a connection.
type Delivery int

// The values of Delivery.
const (
	Unknown     Delivery = iota // the system or the connection doesn't say
	Unconfirmed                 // the data is on its way, or the connection is dead
	Received                    // the other server's kernel has acknowledged all of it, and has not fallen silent since
)

// ProbeEvery is the shortest time between keep-alive probes that the kernel allows.
const ProbeEvery = time.Second

// ProbeOften makes the kernel send a keep-alive probe every ProbeEvery, so that DeliveryOf notices a connection that dies
// after its data was received. The other server's kernel answers them. restore returns to the defaults of package net.
func ProbeOften(conn net.Conn) (restore func()) {
	socket, _ := Of(conn)
	tcp, ok := socket.(*net.TCPConn)
	if !ok {
		return func() {}
	}
	// An error means that the connection is closed.
	tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: ProbeEvery, Interval: ProbeEvery})
	return func() { tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true}) }
}
