package socket

import "time"

// Times are what the kernel has measured on a connection. 0 means unknown.
type Times struct {
	// SinceData is the least time that has passed since data last arrived. The kernel counts it in ticks of 1 to 10 ms,
	// so the true time can be up to two ticks longer.
	SinceData time.Duration
	// MinRTT is the shortest round trip of the last minutes. On a new connection, it is that of the TCP handshake.
	MinRTT time.Duration
}
