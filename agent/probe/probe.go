// Package probe finds out whether a node without an agent is alive. It has one Prober for each kind of such node, and
// owns how often a server may be disturbed. Package watch decides which agents probe, and what a failure means.
//
// To add a kind, write its Prober and add a row to NewTable. Its properties are in the table of kinds in package awa.
// CONTRIBUTING.md has all steps.
package probe

import (
	"context"
	"time"

	"are-we-alive/pkg/awa"
)

// Prober finds out whether n is alive. It returns immediately, so that thousands of silent nodes need no goroutine
// each. It is safe for concurrent use, and can be called at any rate.
//
// It calls done once, from another goroutine, at the latest soon after ctx ends. ctx must have a deadline.
type Prober func(ctx context.Context, n awa.Node, done func(Result))

// Result is what a Prober knows of a node.
type Result struct {
	// Err is nil if the node is alive, and otherwise an *awa.PingError. With awa.ErrShortage or awa.ErrCantPing, the
	// node was not probed.
	Err error
	// RTT is how long the answer took.
	RTT time.Duration
	// Lost is set if the node answered a repeated ICMP echo request, and not the first one.
	Lost bool
	// Age is 0 unless the result is that of an earlier call.
	Age time.Duration
	// InDoubt is set if the node counts as alive although its port has refused one attempt since.
	InDoubt bool
	// AnswersPing is set if the node's server answers ICMP echo, and its ports are silent or were not tried.
	AnswersPing bool
}

// Table has the Prober for each kind of node except awa.KindAgent.
type Table map[awa.NodeKind]Prober

// Config is what the probers need.
type Config struct {
	Connect Connect
	Echo    Echo
	// TCPInterval is the least time between two attempts on an open port. 0 means 30 s. With less, three agents behind
	// one address can trip the rate limit of ufw.
	TCPInterval time.Duration
}

// Connect tries the ports of a host, as api.Client.StartConnect does. The client opens the sockets, because probes and
// agents' connections share its limit on open files and its cache of names.
type Connect func(ctx context.Context, host string, ports []awa.Port, done func(error))

// Echo sends ICMP echo requests to a host until one is answered or ctx ends. It returns immediately, and calls done
// once, from another goroutine. The error is an *awa.PingError. It has awa.ErrCantPing unless a request was sent in time
// to be answered. lost is as in Result.
type Echo func(ctx context.Context, host string, done func(rtt time.Duration, lost bool, err error))

// NewTable returns the probers of all kinds. An attempt can outlast the call that began it, but ends with life.
func NewTable(life context.Context, cfg Config) Table {
	return Table{
		awa.KindTCP:  newTCP(life, cfg).probe,
		awa.KindPing: ping(cfg.Echo),
	}
}
