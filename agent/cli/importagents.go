package cli

import (
	"maps"
	"slices"

	"are-we-alive/agent/admin/inventory"
	"are-we-alive/pkg/awa"
)

// A node with an agent belongs to no source, so it is never pruned. It has the groups that any source gives it.

// addSourcesOfAgents adds the sources that have no node of their own, and have only given groups to agents.
func (f *sourceFinder) addSourcesOfAgents(listed []inventory.Server, nodes []awa.Node) {
	isListed := map[string]bool{}
	for _, s := range listed {
		isListed[awa.NameKey(s.Name)] = true
	}
	for _, n := range nodes {
		if n.UID == "" {
			continue
		}
		for name, file := range recordOf(n).Files {
			if f.known[name] == nil {
				f.known[name] = &knownSource{importSource: importSource{name: name, file: file}, hasOnlyAgents: true}
			}
			switch source := f.known[name]; {
			case !source.hasOnlyAgents:
			case isListed[n.Key()]:
				source.same++
			default:
				source.missing = append(source.missing, n.Name)
			}
		}
	}
}

// stepForAgent returns the step that replaces the groups that a node with an agent has from this source.
func (p *importPlan) stepForAgent(s inventory.Server, old awa.Node) importStep {
	record := recordOf(old)
	before := record.Groups[p.source.name]
	listed, _ := awa.FitGroups(s.Groups)
	lacks := func(group string) bool { return !old.HasLabel(awa.LabelGroup, group) }
	if slices.Equal(listed, before) && !slices.ContainsFunc(listed, lacks) {
		return importStep{what: keepAgent, server: s, node: old}
	}
	record.setGroups(p.source, listed)
	assigned := slices.Concat(slices.Collect(maps.Values(record.Groups))...)
	groups := slices.DeleteFunc(slices.Clone(old.Groups()), func(group string) bool {
		return slices.Contains(before, group) && !slices.Contains(assigned, group)
	})
	groups = append(groups, listed...)
	slices.Sort(groups)
	groups, _ = awa.FitGroups(slices.Compact(groups))
	fields := map[string]any{"id": old.ID, "name": old.Name, "host": old.Host, "port": old.Port, awa.KeyGroups: groups}
	record.setField(fields, old)
	edit := nodeEdit{awa.Update, fields, old.Changed}
	shown := old
	shown.Extra = maps.Clone(old.Extra)
	delete(shown.Extra, awa.KeyGroups) // WithGroups would keep them if there are none
	return importStep{what: importChange, server: s, node: shown.WithGroups(groups), edit: edit}
}

// regroupAgents returns the steps for the nodes with an agent for which the list has no address. They get their groups
// all the same, and with --prune they lose them if the list lacks them.
func (p *importPlan) regroupAgents(unlisted map[string]awa.Node) (steps []importStep) {
	unaddressed := map[string]inventory.Server{}
	for _, s := range p.list.Unaddressed {
		unaddressed[awa.NameKey(s.Name)] = s
	}
	prunes := p.flags.Prune && len(p.list.Skipped) == 0
	for _, key := range slices.Sorted(maps.Keys(unlisted)) {
		s, isListed := unaddressed[key]
		if unlisted[key].UID == "" || (!isListed && !prunes) {
			continue
		}
		if step := p.stepForAgent(s, unlisted[key]); step.what == importChange {
			steps = append(steps, step)
		}
	}
	return steps
}
