//go:build !linux

package api

// holdBackACK does nothing, because only Linux can delay the last ACK of the handshake.
func holdBackACK(int) {}
