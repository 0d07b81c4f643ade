// Package probe finds out whether a node without an agent is alive. It has one Prober for each kind of such node.
// Package watch decides when to probe, how long to wait, and what a failure means.
//
// To add a kind, add its constant to awa.NodeKind and its row to NewTable.
package probe

import (
	"context"
	"time"

	"are-we-alive/pkg/awa"
)

// Prober starts one attempt to reach n. It returns immediately, so that thousands of silent nodes need no goroutine
// each. It is safe for concurrent use.
//
// It calls done once, from another goroutine, at the latest soon after ctx ends. The error is nil if the node is alive,
// and otherwise an *awa.PingError. An error with awa.ErrShortage means that the node was not probed.
type Prober func(ctx context.Context, n awa.Node, done func(error))

// Table has the Prober for each kind of node except awa.KindAgent.
type Table map[awa.NodeKind]Prober

// NewTable returns the probers of all kinds.
func NewTable(connect Connect) Table {
	return Table{
		awa.KindTCP: tcp(connect),
	}
}

// Echo sends ICMP echo requests to a host until one is answered or ctx ends. It returns immediately, and calls done
// once, from another goroutine. The error is an *awa.PingError. It has awa.ErrCantPing unless a request was sent in time
// to be answered.
type Echo func(ctx context.Context, host string, done func(rtt time.Duration, err error))

// Connect tries the ports of a host, as api.Client.StartConnect does. The client opens the sockets, because probes and
// agents' connections share its limit on open files and its cache of names.
type Connect func(ctx context.Context, host string, ports []awa.Port, done func(error))

// tcp returns the Prober for which a node is alive if any of its ports is open.
func tcp(connect Connect) Prober {
	return func(ctx context.Context, n awa.Node, done func(error)) {
		connect(ctx, n.Host, n.TCP(), done)
	}
}
