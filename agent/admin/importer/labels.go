package importer

import (
	"fmt"
	"maps"
	"slices"

	"are-we-alive/agent/admin/inventory"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// labelsForAgent returns the labels that old, a node with an agent, has after the import, and those of them that are from
// this source. It notes the labels that don't follow the list.
func (p *Plan) labelsForAgent(s inventory.Server, old awa.Node) (all, given map[string]string) {
	record := recordOf(old)
	before := record.AgentLabels[p.source.name]
	all = map[string]string{}
	given = map[string]string{}
	maps.Copy(all, old.Labels)
	for _, key := range slices.Concat(slices.Collect(maps.Keys(s.Labels)), slices.Collect(maps.Keys(before))) {
		value, isListed := s.Labels[key]
		isTaken := old.LabelConfigured(key) || record.hasLabelFromOther(p.source, key, old.Labels[key])
		switch {
		case key == awa.LabelGroup: // the node gets it among its groups
		case isTaken && value != old.Labels[key]:
			if isListed {
				p.overruled.add(old, key)
			}
		case isListed:
			all[key] = value
			given[key] = value
		case before[key] == old.Labels[key]:
			delete(all, key)
		}
		if all[key] != old.Labels[key] && !p.flags.LabelAgents {
			p.withheld.add(old, key)
		}
	}
	if !p.flags.LabelAgents {
		return old.Labels, before
	}
	return all, given
}

// keptLabels are labels that an import leaves as they are, although its list differs.
type keptLabels struct{ keys, nodes []string }

func (k *keptLabels) add(n awa.Node, key string) {
	k.keys = append(k.keys, key)
	if !slices.Contains(k.nodes, n.Name) {
		k.nodes = append(k.nodes, n.Name)
	}
}

// notes returns a sentence that ends with a reason, or nil if no label was kept.
func (k keptLabels) notes(reason string) []string {
	keys := slices.Compact(slices.Sorted(slices.Values(k.keys)))
	noun := "labels"
	switch len(keys) {
	case 0:
		return nil
	case 1:
		noun = "label"
	}
	return []string{fmt.Sprintf("not changing the %s %s of %s, because %s", noun, words.Series(keys, "and"),
		words.SomeNodes(k.nodes), reason)}
}

// labelNotes names the labels of the list that nodes don't get.
func (p *Plan) labelNotes() []string {
	notes := slices.Concat(p.withheld.notes("an agent runs there. To label such nodes too, add --label-agents"),
		p.overruled.notes("the agent's configuration or another list sets another value"))
	elsewhere := p.Names(func(s Step) bool {
		isFromElsewhere := s.What == keepElsewhere || (s.isNotOwned && s.Node.UID == "")
		labels := maps.Clone(s.Server.Labels)
		delete(labels, awa.LabelGroup) // see groupNotes
		return isFromElsewhere && !s.Node.HasLabels(labels)
	})
	if len(elsewhere) > 0 {
		notes = append(notes, "left out labels of "+words.SomeNodes(elsewhere)+
			": an import doesn't label nodes that are not from this list")
	}
	return notes
}
