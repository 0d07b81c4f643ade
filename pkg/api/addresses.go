package api

import (
	"context"
	"time"

	"are-we-alive/pkg/awa"
)

// Addresses returns the addresses of a node without an agent. A name that has left the DNS has none. If the name
// servers fail or are slow, it returns the addresses of the last successful lookup. The error is an *awa.PingError.
func (n *Names) Addresses(ctx context.Context, host string) ([]string, error) {
	name, lookupDone, patience := n.begin(host)
	var fallback <-chan time.Time
	if remembered, _ := n.result(name, toPort); len(remembered) > 0 {
		fallback = time.After(patience)
	}
	select {
	case <-lookupDone:
	case <-fallback:
	case <-ctx.Done():
	}
	addrs, err := n.result(name, toPort)
	switch {
	case len(addrs) > 0:
		return addrs, nil
	case err != nil:
		return nil, lookupError(err)
	}
	return nil, &awa.PingError{Stage: awa.StageResolve, Err: errNoAnswer}
}
