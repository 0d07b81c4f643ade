package cli

import (
	"context"
	"io"
	"sync"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// nodeRemoveCmd is awa-agent node remove.
type nodeRemoveCmd struct {
	target
	selection
	Yes bool `short:"y" help:"Don't ask for confirmation. Only --label asks, at a terminal, for several nodes."`
}

// Run removes the nodes. It never asks about named nodes, because scripts can have a terminal too, as under ssh -tt.
func (c *nodeRemoveCmd) Run(ctx context.Context, std streams) error {
	nodes, err := c.selected(ctx, c.selection)
	if err != nil {
		return err
	}
	isPerson := isTerminal(std.in) && terminalOrDiscard(std.out) != io.Discard && c.Output != "json"
	if len(c.Label) > 0 && len(nodes) > 1 && isPerson && !c.Yes {
		if err := confirmRemoval(std, nodes); err != nil {
			return err
		}
	}
	var agents []awa.Node
	nothing := func(awa.Node, map[string]any) error { return nil }
	err = c.editSelected(ctx, c.selection, nodes, awa.Delete, nothing, func(m editResult) error {
		if m.node.UID != "" && !m.node.IsOutboundOnly() {
			agents = append(agents, m.node)
		}
		return c.print(std, m, "Removed "+m.node.Name)
	})
	c.warnOfRunningAgents(ctx, std, agents)
	return err
}

func confirmRemoval(std streams, nodes []awa.Node) error {
	if err := printNodes(std.out, nodes); err != nil {
		return err
	}
	return askForYes(std, "Remove these "+words.Count(len(nodes), "node")+" from the list?")
}

// warnOfRunningAgents names the removed nodes whose agents still answer.
func (c *nodeRemoveCmd) warnOfRunningAgents(ctx context.Context, std streams, removed []awa.Node) {
	client, _, err := c.open(awa.RoleCheck)
	if err != nil {
		return // the removal has worked regardless
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, aliveWait)
	defer cancel()
	answers := make([]bool, len(removed))
	var pings sync.WaitGroup
	for i, n := range removed {
		pings.Go(func() {
			self, err := client.Ping(ctx, n.Addr(), true)
			answers[i] = err == nil && self.UID == n.UID
		})
	}
	pings.Wait()
	for i, n := range removed {
		if answers[i] {
			printf(std.err, "%s still answers at %s: stop its agent. To put it back, run awa-agent node add "+
				"%[1]s %[3]s %[4]s\n", n.Name, n.Addr(), n.Host, n.Port)
		}
	}
}
