//go:build !linux

package api

import (
	"context"
	"net"
)

// connector is a stub on this platform, so the client always dials normally.
type connector struct{}

func (*connector) start(context.Context, string, func(net.Conn, error)) bool { return false }

func (*connector) close() {}
