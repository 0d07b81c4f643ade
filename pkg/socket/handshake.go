package socket

import (
	"context"
	"time"
)

// handshakeKey is the context key that WithHandshakeReport sets.
type handshakeKey struct{}

// WithHandshakeReport returns a context for api.Client.StartConnect, which calls report for each open port before it
// calls done. rtt is the round trip of the TCP handshake, or 0 if that is unknown.
func WithHandshakeReport(ctx context.Context, report func(rtt time.Duration)) context.Context {
	return context.WithValue(ctx, handshakeKey{}, report)
}

// ReportHandshake calls the function that WithHandshakeReport has added to ctx, if there is one.
func ReportHandshake(ctx context.Context, rtt time.Duration) {
	if report, ok := ctx.Value(handshakeKey{}).(func(time.Duration)); ok {
		report(rtt)
	}
}
