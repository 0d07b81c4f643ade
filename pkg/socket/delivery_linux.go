package socket

import (
	"net"
	"time"
)

// DeliveryOf returns what has become of the data that was written to a connection. It costs one system call.
func DeliveryOf(conn net.Conn) Delivery {
	info, ok := Info(conn)
	if !ok {
		return Unknown
	}
	missesProbes := info.Probes > 0 && time.Duration(info.Last_ack_recv)*time.Millisecond >= 2*ProbeEvery
	if info.Unacked > 0 || info.Notsent_bytes > 0 || missesProbes {
		return Unconfirmed
	}
	return Received
}
