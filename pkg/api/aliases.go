package api

import (
	"context"
	"net/url"

	"are-we-alive/pkg/alias"
	"are-we-alive/pkg/api/internal/wire"
	"are-we-alive/pkg/awa"
)

// HostStatus is like a live ClusterStatus of one node. If no node has the name, the status has the nodes with its short
// or full form, such as web1 for web1.example.org. These can be other servers: compare their addresses.
func (c *Client) HostStatus(ctx context.Context, addr, name string) (awa.ClusterStatus, error) {
	var hasAliases bool
	req := c.statusRequest(ctx, url.Values{"node": {name}, "aliases": {"1"}}, false)
	st, err := ask(ctx, c, addr, req, func(body wire.StatusBody, r *response) (awa.ClusterStatus, error) {
		hasAliases = body.Aliases
		return readStatus(body, r)
	})
	if err != nil || hasAliases || len(st.Nodes) > 0 {
		return st, err
	}

	// Compat: an agent without StatusBody.Aliases ignores the parameter, so search its whole list.
	all, err := c.ClusterStatus(ctx, addr, true)
	if err != nil {
		return awa.ClusterStatus{}, err
	}
	var names []string
	for _, n := range all.Nodes {
		if alias.Match(n.Node.Name, name) {
			names = append(names, n.Node.Name)
		}
	}
	if len(names) == 0 {
		return st, nil
	}
	return c.ClusterStatus(ctx, addr, false, names...)
}
