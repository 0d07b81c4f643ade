package api

import (
	"context"
	"errors"
	"fmt"

	"are-we-alive/pkg/api/internal/wire"
	"are-we-alive/pkg/awa"
)

// Nodes returns an agent's node list without running a sweep. Its cost doesn't depend on the number of changes.
// Compat: for an agent without /v1/nodes (d12ac39), Nodes replays the changes.
func (c *Client) Nodes(ctx context.Context, addr string) (awa.NodeSet, error) {
	set, err := c.nodes(ctx, addr, false)
	if errors.Is(err, wire.CodeNotFound) {
		return c.replay(ctx, addr)
	}
	return set, err
}

// NodesOf is like Nodes, but accepts any cluster and history. It is for an agent about to replace its list.
func (c *Client) NodesOf(ctx context.Context, addr string) (awa.NodeSet, error) {
	return c.nodes(ctx, addr, true)
}

func (c *Client) nodes(ctx context.Context, addr string, newcomer bool) (awa.NodeSet, error) {
	req := request{path: wire.PathNodes, bound: NodesBound(), newcomer: newcomer}
	return ask(ctx, c, addr, req, func(body wire.NodesBody, _ *response) (awa.NodeSet, error) {
		set := awa.NodeSet{Cluster: body.Cluster, History: body.History, State: body.State, Nodes: body.Nodes,
			OldList: body.OldList}
		return set, set.Check()
	})
}

// replay makes an agent's node list from its changes.
func (c *Client) replay(ctx context.Context, addr string) (awa.NodeSet, error) {
	ctx, cancel := context.WithTimeout(ctx, MaxTime)
	defer cancel()
	list := awa.NewList()
	for {
		page, err := c.Changes(ctx, addr, list.State(), 0)
		if err != nil {
			return awa.NodeSet{}, err
		}
		if err := apply(list, page); err != nil {
			return awa.NodeSet{}, &awa.PingError{Stage: awa.StageReply, Err: invalidAnswer(err)}
		}
		if list.State() >= page.State {
			return awa.NodeSet{Cluster: page.Cluster, History: page.History, State: list.State(), Nodes: list.Nodes()}, nil
		}
	}
}

// apply adds the next changes to a list.
func apply(list *awa.List, page awa.ChangeSet) error {
	if len(page.Changes) == 0 && list.State() < page.State {
		return fmt.Errorf("it is at change %d, but returned only %d changes", page.State, list.State())
	}
	draft := list.Draft()
	for _, change := range page.Changes {
		if err := draft.Apply(change); err != nil {
			return err
		}
	}
	draft.Commit()
	return awa.CheckNodes(list.Nodes())
}
