package api

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"are-we-alive/pkg/api/internal/wire"
	"are-we-alive/pkg/awa"
)

// Nodes asks an agent for its node list, without a sweep: it costs the same
// however many changes made the list. An agent of the first release returns no list,
// but its changes, which make the list too.
func (c *Client) Nodes(ctx context.Context, addr string) (awa.NodeSet, error) {
	set, err := c.nodes(ctx, addr, false)
	if errors.Is(err, wire.CodeNotFound) {
		return c.replay(ctx, addr)
	}
	return set, err
}

// NodesOf is Nodes by an agent that is ready to give up its own list: whose list
// the answer is does not matter.
func (c *Client) NodesOf(ctx context.Context, addr string) (awa.NodeSet, error) {
	return c.nodes(ctx, addr, true)
}

func (c *Client) nodes(ctx context.Context, addr string, newcomer bool) (awa.NodeSet, error) {
	req := request{path: wire.PathNodes, bound: NodesBound(), newcomer: newcomer}
	return ask(ctx, c, addr, req, func(body wire.NodesBody, _ *response) (awa.NodeSet, error) {
		set := awa.NodeSet(body)
		return set, set.Check()
	})
}

// replay makes an agent's node list from its changes.
func (c *Client) replay(ctx context.Context, addr string) (awa.NodeSet, error) {
	ctx, cancel := inTime(ctx)
	defer cancel()
	list := awa.NewList()
	for {
		page, err := c.Changes(ctx, addr, list.State(), 0)
		if err != nil {
			return awa.NodeSet{}, err
		}
		if err := apply(list, page); err != nil {
			return awa.NodeSet{}, &awa.PingError{Stage: awa.StageReply, Err: notOurs(err)}
		}
		if list.State() >= page.State {
			return awa.NodeSet{Cluster: page.Cluster, History: page.History, State: list.State(), Nodes: list.Nodes()}, nil
		}
	}
}

// apply adds the next changes to a list.
func apply(list *awa.List, page awa.ChangeSet) error {
	if len(page.Changes) == 0 && list.State() < page.State {
		return fmt.Errorf("its state is %d, and it returns only %d changes", page.State, list.State())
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

// hostOf is what a request says it is for: the address that was connected to.
// Agents without a key refuse requests for a name that is not theirs, because a
// web page could have sent them, and they don't know every name by which they
// are called here: /etc/hosts and DNS may hold others. addr is for a
// connection that is not TCP.
func hostOf(conn net.Conn, addr string) string {
	if at, err := netip.ParseAddrPort(addr); err == nil && at.Addr().Zone() == "" && !at.Addr().Is4In6() {
		return addr
	}
	tcp, ok := conn.RemoteAddr().(*net.TCPAddr)
	if !ok || !tcp.AddrPort().IsValid() {
		return addr
	}
	at := tcp.AddrPort()
	// The zone means something on this machine alone (RFC 6874, section 4).
	return netip.AddrPortFrom(at.Addr().Unmap().WithZone(""), at.Port()).String()
}
