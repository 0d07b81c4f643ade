package daemon

import (
	"cmp"
	"context"
	"net"
	"time"

	"are-we-alive/agent/watch"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// knock implements watch.Config.Knock. For a name, it uses the address of the last connection, which needs no lookup.
func (d *Daemon) knock(ctx context.Context, addr string, done func(error)) {
	host, port, _ := awa.ParseAddr(d.reroute(addr), awa.DefaultPort) // a ping of this address was just answered
	host = cmp.Or(d.names.Answered(host), host)
	d.pings.StartConnect(ctx, host, []awa.Port{port}, func(_ time.Duration, err error) { done(err) })
}

// peers implements replica.Peers. The calls that always open a connection go through watch.Monitor.Connect.
type peers struct {
	*api.Client
	watch *watch.Monitor
}

// Ping pings an agent.
func (p peers) Ping(ctx context.Context, addr string, fresh bool) (self awa.Self, err error) {
	if !fresh {
		return p.Client.Ping(ctx, addr, false)
	}
	err = p.watch.Connect(addr, func() (err error) {
		self, err = p.Client.Ping(ctx, addr, true)
		return err
	})
	return self, err
}

// DialRaft opens a Raft stream to an agent.
func (p peers) DialRaft(ctx context.Context, addr, uid string) (stream net.Conn, err error) {
	err = p.watch.Connect(addr, func() (err error) {
		stream, err = p.Client.DialRaft(ctx, addr, uid)
		return err
	})
	return stream, err
}
