package diagnosis

import (
	"maps"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// LabelsText returns labels as "rack=r7,site=b".
func LabelsText(labels map[string]string) string { return strings.Join(words.Labels(labels), ",") }

// whyUnjudged returns the cause for a node that was not checked.
func (v *view) whyUnjudged(n *awa.NodeStatus) Cause {
	switch {
	case n.Symptom == awa.CauseCantPing:
		return CantPing
	case n.Symptom != awa.CauseNoWatcher:
		return NotAsked
	case !v.partial && len(v.watchersOf(n)) == 0:
		return NoSuchWatcher
	}
	return NoWatcher
}

// watchersOf returns the agents that could check a node that is not checked: the only one that reached it, or else those
// that have the labels of its From. Many nodes have the same, so it remembers the result.
func (v *view) watchersOf(n *awa.NodeStatus) []*awa.NodeStatus {
	from := n.Node.From()
	key := LabelsText(from) + strings.Join(n.ReportedBy, " ")
	all, known := v.watchers[key]
	if known {
		return all
	}
	for _, agent := range v.agents() {
		isWitness := len(n.ReportedBy) > 0 && n.ReportedBy[0] == agent.Node.Name
		if isWitness || (len(n.ReportedBy) == 0 && agent.Node.HasLabels(from)) {
			all = append(all, agent)
		}
	}
	v.watchers[key] = all
	return all
}

// addWatchers adds the agents that should watch the subject. If one of them has announced its absence, the problem is
// expected for as long as that absence.
func (v *view) addWatchers(f *Finding, n *awa.NodeStatus) {
	for _, agent := range v.watchersOf(n) {
		if agent.NotChecked() && n.Node.Kind() != awa.KindAgent { // its reports don't arrive
			v.addWatchers(f, agent)
		}
		if agent.Verdict == awa.Online || agent.NotChecked() || slices.Contains(f.Watchers, agent.Node.Name) {
			continue
		}
		f.Watchers = append(f.Watchers, agent.Node.Name)
		if agent.Goodbye == nil {
			continue
		}
		if absence, _ := v.ofNode(agent); absence.Grace.After(f.Grace) {
			f.Grace = absence.Grace
		}
	}
}

// agentsOf returns the nodes of a status that are meant to have an agent.
func agentsOf(st awa.ClusterStatus) (all []*awa.NodeStatus) {
	for i := range st.Nodes {
		if st.Nodes[i].Node.Kind() == awa.KindAgent {
			all = append(all, &st.Nodes[i])
		}
	}
	return all
}

// suggestWatchLabel returns a label that all agents that reach an unreachable node have and the observer lacks, or "". It
// prefers one that the node has too, such as its site.
func (v *view) suggestWatchLabel(n *awa.NodeStatus) (best string) {
	var observer *awa.Node
	var seenBy []awa.Node
	for _, agent := range v.agents() {
		if agent.Node.Name == v.Agent {
			observer = &agent.Node
		} else if slices.Contains(n.SeenBy, agent.Node.Name) {
			seenBy = append(seenBy, agent.Node)
		}
	}
	if observer == nil || len(seenBy) == 0 {
		return ""
	}
	for _, key := range slices.Sorted(maps.Keys(seenBy[0].Labels)) {
		value := seenBy[0].Labels[key]
		label := map[string]string{key: value}
		lacks := func(agent awa.Node) bool { return !agent.HasLabels(label) }
		needsQuotes := awa.CheckName(key) != nil || awa.CheckName(value) != nil
		setsThemApart := lacks(*observer) && !slices.ContainsFunc(seenBy, lacks)
		if needsQuotes || !setsThemApart {
			continue
		}
		if !lacks(n.Node) {
			return LabelsText(label)
		}
		if best == "" {
			best = LabelsText(label)
		}
	}
	return best
}

// canLimitWatchers reports whether all subjects are nodes without an agent that any agent may watch.
func (f Finding) canLimitWatchers() bool {
	cannot := func(n awa.Node) bool { return n.Kind() == awa.KindAgent || n.From() != nil }
	return len(f.Nodes) > 0 && !slices.ContainsFunc(f.Nodes, cannot)
}

// witnessAway is the wording of NoWatcher for nodes that any agent may watch, but only one has reached.
var witnessAway = wording{title: notChecked, why: "the only agent that reaches [it|them] is away",
	do: "bring back the only agent that reaches {nodes}"}

// listenersAway is the wording of NoWatcher for outbound-only servers.
var listenersAway = wording{title: notChecked, why: "no agent that gets [its|their] reports answers",
	do: "bring back an agent that gets the reports of {nodes}"}
