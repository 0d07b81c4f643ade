package main

import (
	"cmp"
	"context"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/delivery"
	"are-we-alive/pkg/notify"
)

// notifyDrillCmd is awa-agent notify drill.
type notifyDrillCmd struct {
	askFlags
	Node   string `arg:"" help:"Node whose outage is simulated."`
	Config string `placeholder:"FILE" help:"Configuration with notify; by default this server's."`
}

// Run sends the notifications for a simulated outage and recovery.
func (c *notifyDrillCmd) Run(ctx context.Context, std streams) error {
	targets, name, err := readTargets(c.Config)
	if err != nil {
		return err
	}
	st, err := c.status(ctx, false)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(st.Nodes, func(n awa.NodeStatus) bool { return n.Node.Key() == awa.NameKey(c.Node) })
	if i < 0 {
		return notListed(c.Node)
	}
	st.Agent = name
	play := func(m notify.Message) error {
		return sendAll(ctx, std, targets, func(t notify.Target) delivery.Text {
			if text := m.TextFor(t.Resolved); text != (delivery.Text{}) {
				return text.Drill()
			}
			return delivery.Text{}
		})
	}
	alarm, recovery := notify.Drill(st, i, time.Now())
	return cmp.Or(play(alarm), play(recovery))
}
