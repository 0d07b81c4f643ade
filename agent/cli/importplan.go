package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"are-we-alive/agent/admin/inventory"
	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/pkg/alias"
	"are-we-alive/pkg/awa"
)

// importAction is what an import does to a node, as the Action column shows it.
type importAction string

const (
	importRemove  importAction = "remove"
	importAdd     importAction = "add"
	importChange  importAction = "change"
	importKeep    importAction = "keep"
	keepAgent     importAction = "keep: has an agent"
	keepElsewhere importAction = "keep: not from this list"
	keepSkipped   importAction = "keep: maybe skipped"
	keepUnsure    importAction = "keep: can't compare"
)

// importStep is what an import does to one node.
type importStep struct {
	what   importAction
	server inventory.Server // zero if the list lacks the node
	node   awa.Node         // after the step, or before a removal
	edit   nodeEdit         // has no action if the node is kept

	setsOnlyGroups bool // see stepForGroups
}

// importPlan decides what importing a list does to the node list.
type importPlan struct {
	flags        *nodeImportCmd
	list         *inventory.List
	known        recognition // has the servers of list, under the names of their nodes
	source       importSource
	defaultPorts []awa.Port   // for servers for which the list names none
	steps        []importStep // removals first
	notes        []string     // about the source
}

// newImportPlan returns the plan that imports list into nodes. It fails if the source is ambiguous or an edit is invalid.
func newImportPlan(flags *nodeImportCmd, list *inventory.List, known recognition, nodes []awa.Node) (*importPlan, error) {
	ports, err := awa.ParsePorts(cmp.Or(flags.Port, nodeedit.DefaultTCPPort))
	if err != nil {
		return nil, fmt.Errorf("--port: %w", err)
	}
	p := &importPlan{flags: flags, list: list, known: known, defaultPorts: ports}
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
	total := len(nodes) + p.count(importAdd) - p.count(importRemove)
	if total > awa.MaxNodes {
		return nil, fmt.Errorf("the list would have %d nodes, and at most %d are allowed: nothing was changed", total,
			awa.MaxNodes)
	}
	return p, nil
}

func (p *importPlan) findSource(nodes []awa.Node) (err error) {
	finder := newSourceFinder(p.flags.File, p.flags.Prune, p.known.servers, nodes)
	finder.addSourcesOfGroups(slices.Concat(p.known.servers, p.known.unaddressed), nodes)
	if p.flags.Source != "" {
		p.source = finder.named(p.flags.Source)
	} else {
		p.source, err = finder.find()
	}
	p.notes = finder.notes(p.source)
	return err
}

// prune returns the steps for the source's nodes among those that the list lacks. It keeps each node that a skipped
// entry may stand for.
func (p *importPlan) prune(unlisted map[string]awa.Node) (steps []importStep) {
	skipped := map[string]bool{} // names and addresses
	shortNames := map[string]bool{}
	for _, s := range p.list.Skipped {
		skipped[awa.NameKey(s.Name)] = true
		skipped[awa.NameKey(s.Host)] = true
		shortNames[alias.Short(s.Name)] = true
	}
	keepsAll := p.unknownSkipped() != nil
	byID := func(a, b awa.Node) int { return cmp.Compare(a.ID, b.ID) }
	for _, n := range slices.SortedFunc(maps.Values(unlisted), byID) {
		if !p.source.owns(n) {
			continue
		}
		hasSkippedName := skipped[n.Key()] || skipped[alias.Short(n.Name)] || shortNames[n.Key()]
		if keepsAll || hasSkippedName || skipped[awa.NameKey(n.Host)] {
			steps = append(steps, importStep{what: keepSkipped, node: n})
			continue
		}
		edit := nodeEdit{awa.Delete, map[string]any{"id": n.ID}, n.Changed}
		steps = append(steps, importStep{what: importRemove, node: n, edit: edit})
	}
	return steps
}

// unknownSkipped returns the first skipped entry that could be any server, or nil.
func (p *importPlan) unknownSkipped() *inventory.Skipped {
	for _, s := range p.list.Skipped {
		if s.Name == "" && s.Host == "" {
			return &s
		}
	}
	return nil
}

// stepFor returns the step for s. old is the node with the same name, or zero.
func (p *importPlan) stepFor(s inventory.Server, old awa.Node) (importStep, error) {
	isFromElsewhere := old.ID != 0 && !p.source.mayChange(old, s.Host)
	switch {
	case p.known.unsure[old.Key()]:
		return importStep{what: keepUnsure, server: s, node: old}, nil
	case old.UID != "", isFromElsewhere && p.givesGroupsTo(old):
		return p.stepForGroups(s, old), nil
	case isFromElsewhere:
		return importStep{what: keepElsewhere, server: s, node: old}, nil
	}
	step := importStep{what: importAdd, server: s, edit: nodeEdit{awa.Create, p.fieldsFor(s, old), old.Changed}}
	if old.ID != 0 {
		step.what = importChange
		step.edit.action = awa.Update
		step.edit.fields["id"] = old.ID
	}
	parsed, err := step.edit.parse()
	if err == nil && !parsed.Changes(old) {
		step.what = importKeep
		step.edit = nodeEdit{}
	}
	step.node = parsed.Node()
	return step, err
}

// fieldsFor returns the fields of the edit that turns old into s.
func (p *importPlan) fieldsFor(s inventory.Server, old awa.Node) map[string]any {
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
func (p *importPlan) portsFor(s inventory.Server, old awa.Node, last importRecord) []awa.Port {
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

// count returns how many steps have this action.
func (p *importPlan) count(what importAction) int {
	return len(p.names(func(s importStep) bool { return s.what == what }))
}

// names returns the names of the nodes whose steps match.
func (p *importPlan) names(matches func(importStep) bool) (names []string) {
	for _, s := range p.steps {
		if matches(s) {
			names = append(names, s.node.Name)
		}
	}
	return names
}

// edits returns the steps that change the node list.
func (p *importPlan) edits() []importStep {
	return slices.DeleteFunc(slices.Clone(p.steps), func(s importStep) bool { return s.edit.action == "" })
}

// isImported reports whether the node is as the list describes it after the step.
func (s importStep) isImported() bool {
	return !s.setsOnlyGroups && (s.what == importAdd || s.what == importChange || s.what == importKeep)
}
