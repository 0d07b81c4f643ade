package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// selection selects the nodes that a command edits.
type selection struct {
	Name  []string          `arg:"" optional:"" complete:"node" help:"Names of nodes."`
	Label map[string]string `placeholder:"K=V" mapsep:"none" help:"${help_label_selection}"`
}

// check returns an error unless s has either names or labels.
func (s selection) check() error {
	switch {
	case len(s.Name) == 0 && len(s.Label) == 0:
		return errors.New("the nodes are missing: give their names, or --label")
	case len(s.Name) > 0 && len(s.Label) > 0:
		return errors.New("names and --label exclude each other: give one of them")
	}
	return nil
}

// of returns the selected nodes in list, without duplicates. It fails if a name is not on the list.
func (s selection) of(list []awa.Node) ([]awa.Node, error) {
	if len(s.Label) > 0 {
		return s.labelled(list)
	}
	var nodes []awa.Node
	var unknown []string
	for _, name := range s.Name {
		i := slices.IndexFunc(list, func(n awa.Node) bool { return n.Key() == awa.NameKey(name) })
		switch {
		case i < 0:
			unknown = append(unknown, name)
		case !slices.ContainsFunc(nodes, func(n awa.Node) bool { return n.ID == list[i].ID }):
			nodes = append(nodes, list[i])
		}
	}
	if len(unknown) > 0 {
		return nil, fmt.Errorf("the list has no node %s, so nothing was changed: awa-agent node list shows the names",
			strings.Join(unknown, ", "))
	}
	return nodes, nil
}

// labelled returns the nodes that have all the labels.
func (s selection) labelled(list []awa.Node) ([]awa.Node, error) {
	var nodes []awa.Node
	for _, n := range list {
		if s.has(n) {
			nodes = append(nodes, n)
		}
	}
	if nodes == nil {
		return nil, fmt.Errorf("no node has the label %s, so nothing was changed: awa-agent node list shows the labels",
			labelText(s.Label))
	}
	return nodes, nil
}

// has reports whether a node is selected.
func (s selection) has(n awa.Node) bool {
	for key, value := range s.Label {
		if has, ok := n.Labels[key]; !ok || has != value {
			return false
		}
	}
	return len(s.Name) == 0 || slices.ContainsFunc(s.Name, func(name string) bool { return n.Key() == awa.NameKey(name) })
}

// fieldsOf returns the fields of a node's edit.
type fieldsOf func(awa.Node) (map[string]any, error)

// editNodes edits each selected node and calls done with the result. If a name is unknown, it edits nothing. If it
// fails partway, the error says how many nodes were changed.
func (t target) editNodes(ctx context.Context, s selection, a awa.Action, fields fieldsOf, done func(made) error) error {
	if err := s.check(); err != nil {
		return usageError{err}
	}
	var nodes []awa.Node
	err := t.call(ctx, awa.RoleMember, func(ctx context.Context, client *api.Client, addr string) error {
		set, err := client.Nodes(ctx, addr)
		if err != nil {
			return unsentError{err}
		}
		nodes, err = s.of(set.Nodes)
		return err
	})
	if err != nil {
		return err
	}
	for i, n := range nodes {
		fields := func(now awa.Node) (map[string]any, error) {
			if !s.has(now) {
				return nil, fmt.Errorf("%s was just changed and doesn't match any more: see awa-agent changes",
					n.Name)
			}
			return fields(now)
		}
		var m made
		err := t.call(ctx, awa.RoleMember, func(ctx context.Context, client *api.Client, addr string) (err error) {
			m, err = editNode(ctx, client, addr, n, a, fields)
			return err
		})
		if err == nil {
			err = done(m)
		}
		if err != nil && len(nodes) > 1 {
			err = fmt.Errorf("%s: %w (%d of %d nodes were changed)", n.Name, err, i, len(nodes))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// editNode edits n, unless the edit would change nothing. If someone else changed n first, it rereads the node and
// retries, so that their edit is not silently overwritten.
func editNode(ctx context.Context, client *api.Client, addr string, n awa.Node, a awa.Action,
	fields fieldsOf) (made, error) {
	for try, pauses := 1, newPauses(); ; try++ {
		f, err := fields(n)
		if err != nil {
			return made{}, err
		}
		f["id"] = n.ID
		edit := nodeEdit{action: a, fields: f, ifChanged: n.Changed}
		if p, err := edit.parse(); err == nil && a == awa.Update && !p.Changes(n) && isNewest(ctx, client, addr, n) {
			return made{node: n}, nil
		}
		m, err := edit.edit(ctx, client, addr)
		if a == awa.Delete {
			m.node = n
		}
		if !errors.Is(err, awa.ErrConflict) || try == editConflicts || pauses.Wait(ctx) != nil {
			return m, err
		}
		set, err := client.Nodes(ctx, addr)
		if err != nil {
			return made{}, unsentError{err}
		}
		i := slices.IndexFunc(set.Nodes, func(other awa.Node) bool { return other.ID == n.ID })
		if i < 0 {
			return made{}, fmt.Errorf("node %s was just removed", n.Name)
		}
		n = set.Nodes[i]
	}
}

// isNewest reports whether the leader has the same version of n. An agent that has just started may lack the latest
// edits.
func isNewest(ctx context.Context, client *api.Client, addr string, n awa.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, aliveWait)
	defer cancel()
	self, err := client.Ping(ctx, addr, true)
	if err != nil || self.Leader == "" {
		return false
	}
	set, err := client.Nodes(ctx, addr)
	i := slices.IndexFunc(set.Nodes, func(other awa.Node) bool { return other.UID == self.Leader })
	if err != nil || i < 0 {
		return false
	}
	set, err = client.Nodes(ctx, set.Nodes[i].Addr())
	return err == nil && slices.ContainsFunc(set.Nodes, func(other awa.Node) bool {
		return other.ID == n.ID && other.Changed == n.Changed
	})
}
