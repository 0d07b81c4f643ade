package main

import (
	"context"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// addOtherForms adds to an answer the nodes that have the full or short form of an unknown --node, so that the error can
// name them. An agent answers with only the nodes that it was asked for.
func addOtherForms(ctx context.Context, agents fetcher, cfg config, a *answer, start time.Time) {
	timeout := time.Until(start.Add(cfg.timeout - timeoutMargin(cfg.timeout)))
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, name := range cfg.selection.Names {
		if hasNode(a.status, name) || ctx.Err() != nil {
			continue
		}
		others := within(ctx, timeout, nil, func() []awa.NodeStatus {
			status, _ := agents.HostStatus(ctx, cfg.agents[a.agent], name) // on error, it has no nodes
			return status.Nodes
		})
		for _, n := range others {
			if !hasNode(a.status, n.Node.Name) {
				a.status.Nodes = append(slices.Clip(a.status.Nodes), n)
			}
		}
	}
}

func hasNode(s awa.ClusterStatus, name string) bool {
	return slices.ContainsFunc(s.Nodes, func(n awa.NodeStatus) bool { return n.Node.Key() == awa.NameKey(name) })
}
