package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/backoff"
)

// changesCmd is awa-agent changes.
type changesCmd struct {
	target
	Since  int64  `placeholder:"N" default:"0" help:"Only the changes after the one with this id."`
	Follow bool   `short:"f" help:"Wait for further changes, until interrupted."`
	File   string `placeholder:"FILE" help:"${help_changes_file}"`
}

// followEvery is the polling interval of --follow.
const followEvery = time.Second

// following tracks whether the agent answers a command with --follow.
type following struct{ answered, away bool }

// again records the result of a request and reports whether to ignore err and retry. An agent that has answered before
// may just be restarting, for example for an upgrade. again prints one notice per outage.
func (f *following) again(std streams, err error) bool {
	if err == nil {
		f.answered, f.away = true, false
		return false
	}
	if f.answered && !f.away {
		f.away = true
		fmt.Fprintf(std.err, "%s. Asking again until it answers.\n", printable(err.Error()))
	}
	return f.answered
}

// Run prints the change log. It always reads from the start, because showing what a change did requires the node's
// previous state.
func (c *changesCmd) Run(ctx context.Context, std streams) error {
	if c.Since < -1 {
		return usageError{fmt.Errorf("--since %d: use a change's id, or 0 for all", c.Since)}
	}
	if c.File != "" {
		if c.Follow || c.Since != 0 {
			return usageError{errors.New("--file shows all changes of the file: leave out --follow and --since")}
		}
		return c.redo(ctx, std)
	}
	list := replayed{nodes: map[uint64]awa.Node{}}
	var f following
	for at := uint64(0); ; {
		set, err := c.page(ctx, at)
		switch {
		case c.Follow && ctx.Err() != nil:
			return nil
		case c.Follow && f.again(std, err):
		case err != nil:
			return err
		}
		for _, ch := range set.Changes {
			d, err := list.apply(ch)
			if err == nil && int64(ch.ID) > c.Since {
				err = c.print(std, d)
			}
			if err != nil {
				return err
			}
			at = ch.ID
		}
		if len(set.Changes) > 0 { // there may be more
			continue
		}
		if !c.Follow || backoff.Wait(ctx, followEvery) != nil {
			return nil
		}
	}
}

// page fetches the next page of changes after change at. The timeout excludes printing, which can block on a pager.
func (c *changesCmd) page(ctx context.Context, at uint64) (set awa.ChangeSet, err error) {
	err = c.read(ctx, func(ctx context.Context, client *api.Client, addr string) error {
		set, err = client.Changes(ctx, addr, at, 0)
		return err
	})
	return set, err
}

// doneChange is a change with the node before and after it. -o json prints one per line.
type doneChange struct {
	ID     uint64     `json:"id"`
	Action awa.Action `json:"action"`
	Node   uint64     `json:"node"`
	Name   string     `json:"name,omitempty"` // after the change, or before a DELETE
	Addr   string     `json:"addr,omitempty"`
	By     string     `json:"by,omitempty"`
	At     string     `json:"at,omitempty"` // RFC 3339
	Before *awa.Node  `json:"before"`       // null for a CREATE
	After  *awa.Node  `json:"after"`        // null for a DELETE
	// ClusterName is the new cluster name, if the change sets one.
	ClusterName string `json:"cluster_name,omitempty"`

	nameBefore string
}

// replayed is the node list after the changes applied so far.
type replayed struct {
	nodes       map[uint64]awa.Node
	clusterName string
}

// apply applies ch to the list.
func (l *replayed) apply(ch awa.Change) (doneChange, error) {
	n, by, at, err := ch.Node()
	if err != nil {
		return doneChange{}, err
	}
	d := doneChange{ID: ch.ID, Action: ch.Action, Node: n.ID, By: by, At: at, ClusterName: ch.ClusterName(),
		nameBefore: l.clusterName}
	l.clusterName = cmp.Or(d.ClusterName, l.clusterName)
	if before, ok := l.nodes[n.ID]; ok {
		d.Before = &before
		d.Name, d.Addr = before.Name, before.Addr()
	}
	if ch.Action == awa.Delete {
		delete(l.nodes, n.ID)
		return d, nil
	}
	l.nodes[n.ID], d.After = n, &n
	d.Name, d.Addr = n.Name, n.Addr()
	return d, nil
}

// text describes the change.
func (d doneChange) text() string {
	if d.ClusterName == "" {
		return d.nodeText()
	}
	text := fmt.Sprintf("cluster name %s → %s", cmp.Or(d.nameBefore, "none"), d.ClusterName)
	if d.Before == nil || d.After == nil || len(awa.Differences(*d.Before, *d.After)) > 0 {
		text = d.nodeText() + "; " + text
	}
	return text
}

// nodeText describes the change to the node.
func (d doneChange) nodeText() string {
	if d.Before == nil || d.After == nil {
		text := fmt.Sprintf("%s: node %d at %s", d.Name, d.Node, d.Addr)
		if d.After != nil && len(d.After.Labels) > 0 {
			text += " " + labelText(d.After.Labels)
		}
		return text
	}
	before, after := *d.Before, *d.After
	before.Maintenance, after.Maintenance = localTime(before.Maintenance), localTime(after.Maintenance)
	return before.Name + ": " + awa.DifferencesText(before, after)
}

// print writes one change.
func (c *changesCmd) print(std streams, d doneChange) error {
	if c.Output == "json" {
		return printJSONLine(std.out, d)
	}
	_, err := fmt.Fprintf(std.out, "%6d  %-23s  %-6s  %s  (%s)\n", d.ID, printable(localTime(d.At)),
		printable(string(d.Action)), printable(d.text()), printable(d.By))
	return err
}
