package importer

import (
	"maps"
	"slices"

	"are-we-alive/agent/admin/inventory"
	"are-we-alive/pkg/awa"
)

// A node with an agent belongs to no source, so it is never pruned. It has the groups that any source gives it.
// So does a node from elsewhere that a list has under its other name. With Options.LabelAgents, the former gets labels too.

// addSourcesOfGroups adds the sources that have no node of their own, and have only given groups or labels to other nodes.
func (f *sourceFinder) addSourcesOfGroups(listed []inventory.Server, nodes []awa.Node) {
	isListed := map[string]bool{}
	for _, s := range listed {
		isListed[awa.NameKey(s.Name)] = true
	}
	for _, n := range nodes {
		for name, file := range recordOf(n).Files {
			if f.known[name] == nil {
				f.known[name] = &knownSource{name: name, file: file, hasOnlyGroups: true}
			}
			switch source := f.known[name]; {
			case !source.hasOnlyGroups:
			case isListed[n.Key()]:
				source.same++
			default:
				source.missing = append(source.missing, n.Name)
			}
		}
	}
}

// givesGroupsTo reports whether the source gives groups to n, a node from elsewhere without an agent.
func (p *Plan) givesGroupsTo(n awa.Node) bool {
	return p.known.aliased[n.Key()] || recordOf(n).Groups[p.source.name] != nil
}

// stepForUnowned returns the step that replaces this source's groups and labels in a node that it doesn't own.
func (p *Plan) stepForUnowned(s inventory.Server, old awa.Node) Step {
	record := recordOf(old)
	before := record.Groups[p.source.name]
	listed, _ := awa.FitGroups(s.Groups)
	lacks := func(group string) bool { return !old.HasLabel(awa.LabelGroup, group) }
	keepsGroups := slices.Equal(listed, before) && !slices.ContainsFunc(listed, lacks)
	labels, given := old.Labels, record.AgentLabels[p.source.name]
	if old.UID != "" {
		labels, given = p.labelsForAgent(s, old)
	}
	keepsLabels := maps.Equal(labels, old.Labels) && maps.Equal(given, record.AgentLabels[p.source.name])
	if keepsGroups && keepsLabels {
		if old.UID == "" {
			return Step{What: keepElsewhere, Server: s, Node: old}
		}
		return Step{What: keepAgent, Server: s, Node: old}
	}
	record.setGiven(p.source, listed, given)
	assigned := record.allGroups()
	groups := slices.DeleteFunc(slices.Clone(old.Groups()), func(group string) bool {
		return slices.Contains(before, group) && !slices.Contains(assigned, group)
	})
	groups = fitSorted(append(groups, listed...))
	fields := map[string]any{"id": old.ID, "name": old.Name, "host": old.Host, "port": old.Port}
	if !keepsGroups {
		fields[awa.KeyGroups] = groups
	}
	if !keepsLabels {
		fields["labels"] = labels
	}
	record.setField(fields, old)
	edit := Edit{awa.Update, fields, old.Changed}
	shown := old
	shown.Labels = labels
	shown.Extra = maps.Clone(old.Extra)
	delete(shown.Extra, awa.KeyGroups) // WithGroups would keep them if there are none
	return Step{What: Change, Server: s, Node: shown.WithGroups(groups), Edit: edit, isNotOwned: true}
}

// fitSorted returns the groups that a node can have, sorted and each once.
func fitSorted(groups []string) []string {
	slices.Sort(groups)
	fit, _ := awa.FitGroups(slices.Compact(groups))
	return fit
}

// regroup returns the steps for the nodes that get only groups and labels, if the list has no address for them. They get
// these all the same, and with --prune they lose them if the list lacks them.
func (p *Plan) regroup(unlisted map[string]awa.Node) (steps []Step) {
	unaddressed := map[string]inventory.Server{}
	for _, s := range p.known.unaddressed {
		unaddressed[awa.NameKey(s.Name)] = s
	}
	prunes := p.flags.Prune && len(p.list.Skipped) == 0
	for _, key := range slices.Sorted(maps.Keys(unlisted)) {
		s, isListed := unaddressed[key]
		n := unlisted[key]
		getsOnlyGroups := n.UID != "" || (!p.source.owns(n) && p.givesGroupsTo(n))
		if !getsOnlyGroups || p.known.unsure[key] || (!isListed && !prunes) {
			continue
		}
		if step := p.stepForUnowned(s, n); step.What == Change {
			steps = append(steps, step)
		}
	}
	return steps
}
