//go:build !linux

package socket

import "net"

// DeliveryOf returns Unknown, because this system doesn't say.
func DeliveryOf(net.Conn) Delivery { return Unknown }
