//go:build !linux

package api

import (
	"context"
)

// connector is a stub on this platform, so the client always dials normally.
type connector struct{}

func (*connector) start(context.Context, string, bool, connectDone) bool { return false }

func (*connector) close() {}
