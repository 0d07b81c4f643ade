package setup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/agent/list/backoff"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// checkName returns an error if another running server has this server's name. If that is unknown, the agent decides.
func (s *Server) checkName(ctx context.Context, client *api.Client, at contact) error {
	if s.TakeOver {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, chooseTimeout)
	defer cancel()
	name := s.nodeName()
	for began := time.Now(); ctx.Err() == nil; backoff.Wait(ctx, time.Second) {
		status, _ := client.ClusterStatus(ctx, at.addr(), false, name)
		i := slices.IndexFunc(status.Nodes, func(n awa.NodeStatus) bool { return n.Node.Key() == awa.NameKey(name) })
		if i < 0 {
			break
		}
		n := status.Nodes[i]
		// A temporary node can be replaced by a server that starts before it leaves.
		if n.Node.UID == "" || n.Verdict != awa.Online || n.Node.Ephemeral != "" {
			break
		}
		if n.Age < time.Since(began) { // an older report may be from this server, before its reinstallation
			return fmt.Errorf("another running server is already named %s, so nothing was changed: add --my-name with "+
				"another name, or --take-over if this server replaces it", n.Node.Name)
		}
	}
	return nil
}

// refuseWebsiteName returns an error if n is a website that has this name. A server never replaces a website.
func refuseWebsiteName(n awa.Node, name string) error {
	if !nodeedit.IsWebsite(n) || n.Key() != awa.NameKey(name) {
		return nil
	}
	return fmt.Errorf("a website is already named %s, so this server can't join: add --my-name with another name, or "+
		"rename the website on a server of the cluster: awa-agent node set %[1]s --name %[1]s-web", n.Name)
}

// checkWebsiteNames returns an error if a website on the list has this server's name.
func (c *chooser) checkWebsiteNames() error {
	for _, n := range c.nodes {
		if err := refuseWebsiteName(n, c.nodeName()); err != nil {
			return err
		}
	}
	return nil
}

// takeOver has the agent at addr give the local agent the node with its name, if another agent has that node.
func (s *Server) takeOver(ctx context.Context, client *api.Client, addr string, self awa.Self,
	nodes []awa.NodeStatus) error {
	i := slices.IndexFunc(nodes, func(n awa.NodeStatus) bool { return n.Node.Key() == awa.NameKey(self.Name) })
	if i < 0 || nodes[i].Node.UID == "" {
		return nil
	}
	old := nodes[i].Node
	fields := map[string]any{"id": old.ID, "name": old.Name, "uid": self.UID, "host": s.host, "port": s.port}
	edit, err := nodeedit.Parse(awa.Update, fields, old.Changed)
	if err == nil {
		_, _, err = client.Edit(ctx, addr, edit.Edit(), 0)
	}
	return err
}
