package cli

import (
	"context"
	"io"
	"slices"

	"are-we-alive/agent/admin/channels"
	"are-we-alive/agent/cli/term"
	"are-we-alive/agent/config"
	notifyconfig "are-we-alive/agent/notify/config"
	"are-we-alive/agent/notify/shared"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// coversNone reports whether a channel with these routes would hear of no outage of the nodes. It is false without nodes,
// because the list is then unknown.
func coversNone(routes notifyconfig.Routes, nodes []awa.Node) bool {
	isCovered := func(n awa.Node) bool { return routes.Select(&n, awa.SeverityCritical) }
	return len(nodes) > 0 && !slices.ContainsFunc(nodes, isCovered)
}

// coversNoNodeNote says that a channel's filter selects no node. channel is the channel's name for people.
func coversNoNodeNote(channel string) string {
	return "The channel " + channel + " covers no node. Label the nodes, or change its filter with awa-agent notify add."
}

// warnOfEmptiedChannels names the channels of the cluster and of this server that an edit has left without a node. before
// has at least the edited nodes, as they were. If the agent can't be asked, it says nothing: the edit has worked regardless.
func warnOfEmptiedChannels(ctx context.Context, w io.Writer, agent askFlags, before []awa.Node) {
	targets, _ := ask(ctx, agent, awa.RoleMember, sharedTargets)
	if loaded, err := config.Load(""); err == nil {
		targets = shared.MergeTargets(loaded.Notify.Targets, targets)
	}
	targets = slices.DeleteFunc(targets, func(t notifyconfig.Target) bool { return coversNone(t.Routes, before) })
	if len(targets) == 0 {
		return
	}
	if after, err := agent.nodes(ctx, awa.RoleCheck); err == nil {
		warnOfEmptyChannels(w, targets, after)
	}
}

// warnOfEmptyChannels names the targets that cover none of the nodes.
func warnOfEmptyChannels(w io.Writer, targets []notifyconfig.Target, nodes []awa.Node) {
	for _, t := range targets {
		if coversNone(t.Routes, nodes) {
			name := channels.ShortID(t.URL.ID()) + ", " + ownChannelOf(t).String() + ","
			term.PrintWrapped(w, "Warning: "+coversNoNodeNote(name))
		}
	}
}

// sharedTargets returns the targets that the cluster keeps.
func sharedTargets(ctx context.Context, c *api.Client, addr string) ([]notifyconfig.Target, error) {
	answer, err := shared.Exchange(ctx, c, addr, shared.Set{})
	return answer.Targets(), err
}
