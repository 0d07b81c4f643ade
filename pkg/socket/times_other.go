//go:build !linux

package socket

import "net"

// TimesOf returns no times, because this system has none.
func TimesOf(net.Conn) Times { return Times{} }
