// Package importer decides what awa-agent node import does to the node list: which source a list of servers is, which
// servers are nodes already, and which edits follow. Package inventory reads the list. The caller shows the plan and
// sends its edits.
package importer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"are-we-alive/agent/admin/inventory"
	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/pkg/alias"
	"are-we-alive/pkg/awa"
)

// Options are the flags of an import.
type Options struct {
	File   string // name of the list as typed; "-" for standard input
	Source string // "" to choose the source by the file and its servers
	Port   string // ports for servers that have none, as typed; "" for the default
	Ping   bool   // watch the servers by ping
	From   nodeedit.From
	Prune  bool // remove the source's nodes that the list lacks

	LabelAgents bool // give the labels of the list to nodes with an agent too
}

// Edit is an edit of one node. See nodeedit.Parse.
type Edit struct {
	Action    awa.Action
	Fields    map[string]any
	IfChanged uint64
}

// Action is what an import does to a node, as the Action column shows it.
type Action string

// The actions.
const (
	Remove        Action = "remove"
	Add           Action = "add"
	Change        Action = "change"
	keep          Action = "keep"
	keepAgent     Action = "keep: has an agent"
	keepElsewhere Action = "keep: not from this list"
	keepSkipped   Action = "keep: maybe skipped"
	keepNoAddress Action = "keep: no address"
	keepUnsure    Action = "keep: can't compare"
)

// Step is what an import does to one node.
type Step struct {
	What   Action
	Server inventory.Server // zero if the list lacks the node
	Node   awa.Node         // after the step, or before a removal
	Edit   Edit             // has no action if the node is kept

	isNotOwned bool // see stepForUnowned
}

// Plan decides what importing a list does to the node list.
type Plan struct {
	flags        Options
	list         *inventory.List
	known        recognition // has the servers of list, under the names of their nodes
	source       importSource
	defaultPorts []awa.Port // for servers for which the list names none
	steps        []Step     // removals first
	notes        []string   // about the source

	skippedForWebsites []string

	withheld  keptLabels // for lack of Options.LabelAgents
	overruled keptLabels // by a configuration or another source
}

// NewPlan returns the plan that imports list into nodes. It fails if the source is ambiguous or an edit is invalid.
func NewPlan(ctx context.Context, resolver alias.Resolver, flags Options, list *inventory.List,
	nodes []awa.Node) (*Plan, error) {
	ports, err := awa.ParsePorts(cmp.Or(flags.Port, nodeedit.DefaultTCPPort))
	if err != nil {
		return nil, fmt.Errorf("--port: %w", err)
	}
	all := nodes
	nodes = withoutWebsites(all)
	list = asListed(list, nodes)
	skipped := skipWebsiteNames(list, all)
	known := recognize(ctx, resolver, list, nodes)
	p := &Plan{flags: flags, list: list, known: known, defaultPorts: ports, skippedForWebsites: skipped}
	if err := p.findSource(nodes); err != nil {
		return nil, err
	}
	unlisted := map[string]awa.Node{}
	for _, n := range nodes {
		unlisted[n.Key()] = n
	}
	for _, s := range known.servers {
		old := unlisted[awa.NameKey(s.Name)]
		delete(unlisted, old.Key())
		step, err := p.stepFor(s, old)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w; nothing was changed", s.Line, err)
		}
		p.steps = append(p.steps, step)
	}
	p.steps = append(p.steps, p.regroup(unlisted)...)
	if flags.Prune {
		p.steps = append(p.prune(unlisted), p.steps...)
	}
	for _, step := range p.Edits() {
		if err := awa.CheckLabels(step.Node.Labels); err != nil {
			return nil, fmt.Errorf("%s: %w; nothing was changed", step.Node.Name, err)
		}
	}
	total := len(all) + p.Count(Add) - p.Count(Remove)
	if total > awa.MaxNodes {
		return nil, fmt.Errorf("the list would have %d nodes, and at most %d are allowed: nothing was changed", total,
			awa.MaxNodes)
	}
	return p, nil
}

func (p *Plan) findSource(nodes []awa.Node) (err error) {
	servers := slices.Concat(p.list.NoAddress, p.known.servers) // leaving out rows doesn't make it another list
	finder := newSourceFinder(p.flags.File, p.flags.Prune, servers, nodes)
	finder.addSourcesOfGroups(slices.Concat(p.known.servers, p.known.unaddressed), nodes)
	if p.flags.Source != "" {
		p.source = finder.named(p.flags.Source)
	} else {
		p.source, err = finder.find()
	}
	p.notes = finder.notes(p.source)
	return err
}

// prune returns the steps for nodes that were imported from this source and are missing from it now. A node that may
// match a skipped entry is kept. So is a node whose row has no address, because exports drop the address of a server that
// is off.
func (p *Plan) prune(unlisted map[string]awa.Node) (steps []Step) {
	skipped := map[string]bool{} // names and addresses
	shortNames := map[string]bool{}
	for _, s := range p.list.Skipped {
		skipped[awa.NameKey(s.Name)] = true
		skipped[awa.NameKey(s.Host)] = true
		shortNames[alias.Short(s.Name)] = true
	}
	for _, name := range p.list.LeftOut {
		skipped[awa.NameKey(name)] = true
	}
	hasNoAddress := namedIn(p.list.NoAddress)
	keepsAll := p.unknownSkipped() != nil
	byID := func(a, b awa.Node) int { return cmp.Compare(a.ID, b.ID) }
	for _, n := range slices.SortedFunc(maps.Values(unlisted), byID) {
		if !p.source.owns(n) {
			continue
		}
		if hasNoAddress(n) {
			steps = append(steps, Step{What: keepNoAddress, Node: n})
			continue
		}
		hasSkippedName := skipped[n.Key()] || skipped[alias.Short(n.Name)] || shortNames[n.Key()]
		if keepsAll || hasSkippedName || skipped[awa.NameKey(n.Host)] {
			steps = append(steps, Step{What: keepSkipped, Node: n})
			continue
		}
		edit := Edit{awa.Delete, map[string]any{"id": n.ID}, n.Changed}
		steps = append(steps, Step{What: Remove, Node: n, Edit: edit})
	}
	return steps
}

// namedIn returns a function that reports whether servers have a node's name, or its short or full form.
func namedIn(servers []inventory.Server) func(awa.Node) bool {
	names := map[string]bool{}
	shortNames := map[string]bool{}
	for _, s := range servers {
		names[awa.NameKey(s.Name)] = true
		shortNames[alias.Short(s.Name)] = true
	}
	return func(n awa.Node) bool { return names[n.Key()] || names[alias.Short(n.Name)] || shortNames[n.Key()] }
}

// unknownSkipped returns the first skipped entry that could be any server, or nil.
func (p *Plan) unknownSkipped() *inventory.Skipped {
	for _, s := range p.list.Skipped {
		if s.Name == "" && s.Host == "" {
			return &s
		}
	}
	return nil
}

// stepFor returns the step for s. old is the node with the same name, or zero.
func (p *Plan) stepFor(s inventory.Server, old awa.Node) (Step, error) {
	isFromElsewhere := old.ID != 0 && !p.source.mayChange(old, s.Host)
	switch {
	case p.known.unsure[old.Key()]:
		return Step{What: keepUnsure, Server: s, Node: old}, nil
	case old.UID != "", isFromElsewhere && p.givesGroupsTo(old):
		return p.stepForUnowned(s, old), nil
	case isFromElsewhere:
		return Step{What: keepElsewhere, Server: s, Node: old}, nil
	}
	step := Step{What: Add, Server: s, Edit: Edit{awa.Create, p.fieldsFor(s, old), old.Changed}}
	if old.ID != 0 {
		step.What = Change
		step.Edit.Action = awa.Update
		step.Edit.Fields["id"] = old.ID
	}
	parsed, err := nodeedit.Parse(step.Edit.Action, step.Edit.Fields, step.Edit.IfChanged)
	if err == nil && !parsed.Changes(old) {
		step.What = keep
		step.Edit = Edit{}
	}
	step.Node = parsed.Node()
	return step, err
}

// fieldsFor returns the fields of the edit that turns old into s.
func (p *Plan) fieldsFor(s inventory.Server, old awa.Node) map[string]any {
	last := recordOf(old)
	labels := last.labelsByHand(old.Labels)
	maps.Copy(labels, s.Labels)
	fields := map[string]any{"name": s.Name, "host": s.Host, "labels": labels, awa.KeyImported: p.source.name}
	record := importRecord{File: p.source.file, Ports: s.Ports, Labels: s.Labels, Groups: last.Groups, Files: last.Files}
	record.setField(fields, old)

	groups, _ := awa.FitGroups(s.Groups)
	if isOnlyTheLabel := slices.Equal(groups, []string{labels[awa.LabelGroup]}); isOnlyTheLabel {
		groups = nil
	}
	groups = fitSorted(slices.Concat(groups, record.allGroups()))
	if len(groups) == 0 {
		nodeedit.RemoveKey(fields, old, awa.KeyGroups)
	} else {
		fields[awa.KeyGroups] = groups
	}
	if ports := p.portsFor(s, old, last); ports != nil {
		nodeedit.SetTCP(fields, old, ports)
	} else {
		nodeedit.SetPing(fields, old)
	}
	p.flags.From.SetFields(fields, old)
	return fields
}

// portsFor returns the ports by which s is to be watched, or nil for ping. last is the record of old.
// Without --ping and --port, an import keeps ping nodes, and ports that didn't come from the list.
func (p *Plan) portsFor(s inventory.Server, old awa.Node, last importRecord) []awa.Port {
	keeps := p.flags.Port == ""
	switch {
	case p.flags.Ping, keeps && old.Kind() == awa.KindPing:
		return nil
	case s.Ports != nil:
		return s.Ports
	case keeps && old.Kind() == awa.KindTCP && !slices.Equal(old.TCP(), last.Ports):
		return old.TCP()
	}
	return p.defaultPorts
}

// Source returns the name of the source that the list is.
func (p *Plan) Source() string { return p.source.name }

// Steps returns a step for each node that the import concerns, removals first.
func (p *Plan) Steps() []Step { return p.steps }

// Count returns how many steps have this action.
func (p *Plan) Count(what Action) int {
	return len(p.Names(func(s Step) bool { return s.What == what }))
}

// Names returns the names of the nodes whose steps match.
func (p *Plan) Names(matches func(Step) bool) (names []string) {
	for _, s := range p.steps {
		if matches(s) {
			names = append(names, s.Node.Name)
		}
	}
	return names
}

// Edits returns the steps that change the node list.
func (p *Plan) Edits() []Step {
	return slices.DeleteFunc(slices.Clone(p.steps), func(s Step) bool { return s.Edit.Action == "" })
}

// IsImported reports whether the node is as the list describes it after the step.
func (s Step) IsImported() bool {
	return !s.isNotOwned && (s.What == Add || s.What == Change || s.What == keep)
}

// asListed returns a copy of list in which a server with several addresses has the address of its node, if that is one of
// them.
// Compat: a build without inventory.Server.Hosts may have chosen another, and an unchanged file must not move a node.
func asListed(list *inventory.List, nodes []awa.Node) *inventory.List {
	byName := map[string]awa.Node{}
	for _, n := range nodes {
		byName[n.Key()] = n
	}
	isTaken := map[string]bool{}
	for _, s := range list.Servers {
		isTaken[awa.NameKey(s.Name)] = true
	}
	listed := *list
	listed.Servers = slices.Clone(list.Servers)
	for i := range listed.Servers {
		s := &listed.Servers[i]
		isInRow := func(n awa.Node) bool {
			return slices.ContainsFunc(s.Hosts, func(host string) bool { return strings.EqualFold(host, n.Host) })
		}
		node := byName[awa.NameKey(s.Name)]
		for _, name := range s.Names {
			other := byName[awa.NameKey(name)]
			if node.ID == 0 && isInRow(other) && !isTaken[other.Key()] {
				node = other
				s.Name = other.Name
				isTaken[other.Key()] = true
			}
		}
		if isInRow(node) {
			s.Host = node.Host
		}
	}
	return &listed
}
