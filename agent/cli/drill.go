package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"are-we-alive/agent/notify"
	"are-we-alive/agent/notify/delivery"
	"are-we-alive/pkg/awa"
)

// notifyDrillCmd is awa-agent notify drill.
type notifyDrillCmd struct {
	askFlags
	Node   string `arg:"" help:"Node whose outage is simulated."`
	Config string `placeholder:"FILE" help:"Configuration file with notify. Default: this server's."`
}

// Run sends the notifications for a simulated outage and recovery.
func (c *notifyDrillCmd) Run(ctx context.Context, std streams) error {
	loaded, targets, err := loadTargets(c.Config)
	if err != nil {
		return err
	}
	if len(targets) == 0 {
		return noTargets(loaded)
	}
	st, err := c.status(ctx, false)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(st.Nodes, func(n awa.NodeStatus) bool { return n.Node.Key() == awa.NameKey(c.Node) })
	if i < 0 {
		return notListed(c.Node)
	}
	st.Agent = loaded.Daemon().Name
	node := st.Nodes[i].Node
	targets = slices.DeleteFunc(targets, func(t notify.Target) bool { return !t.Routes.Select(&node, awa.SeverityCritical) })
	if len(targets) == 0 {
		return fmt.Errorf("no entry of notify covers %s, so its outage would go unreported: add one without a label, "+
			"or label the node", node.Name)
	}
	play := func(m notify.Message) error {
		return sendAll(ctx, std, targets, func(t notify.Target) delivery.Text {
			if texts := m.TextsFor(t); len(texts) > 0 { // one node is one text
				return texts[0].Drill()
			}
			return delivery.Text{}
		})
	}
	alarm, recovery := notify.Drill(st, i, time.Now())
	return cmp.Or(play(alarm), play(recovery))
}
