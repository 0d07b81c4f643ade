package doctor

import (
	"context"
	"slices"
	"strings"

	"are-we-alive/agent/admin/channels"
	notifyconfig "are-we-alive/agent/notify/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// Coverage returns a sentence about the nodes that a route selects. nodes is the node list, or empty if it is unknown.
func Coverage(r notifyconfig.Route, nodes []awa.Node) string {
	severity := ""
	if r.CriticalOnly {
		severity = ", CRITICAL only"
	}
	var conditions []string
	if len(r.Labels) > 0 {
		conditions = append(conditions, "with "+labelsText(r.Labels))
	}
	if len(r.Except) > 0 {
		conditions = append(conditions, "without "+labelsText(r.Except))
	}
	if len(conditions) == 0 {
		return "Covers all nodes" + severity
	}
	filter := " " + strings.Join(conditions, ", but ") + severity
	var covered []string
	for _, n := range nodes {
		if r.Covers(n) {
			covered = append(covered, n.Name)
		}
	}
	switch {
	case len(nodes) == 0:
		return "Covers nodes" + filter
	case len(covered) == 0:
		return "Covers 0 nodes" + filter
	}
	return "Covers " + words.Count(len(covered), "node") + filter + ": " + words.Some(covered)
}

// routes warns of labels in notify that select no node or miss one by its spelling, and of nodes that no entry selects.
func routes(_ context.Context, e *exam) (found []Finding) {
	for _, t := range e.Targets {
		for _, r := range t.Routes {
			found = append(found, unusedLabels(e, t, r.Labels, "covers no node")...)
			found = append(found, unusedLabels(e, t, r.Except, "leaves out no node")...)
		}
	}
	return slices.Concat(found, labelsInOtherCase(e), uncoveredNodes(e))
}

// labelsInOtherCase warns of nodes that have a label of notify with other capital letters, and so are routed like nodes
// without it.
func labelsInOtherCase(e *exam) (found []Finding) {
	for _, label := range routedLabels(e.Targets) {
		var missed []string
		for _, n := range e.list().nodes {
			if hasInOtherCase(n, label) {
				missed = append(missed, n.Name)
			}
		}
		if len(missed) > 0 {
			text := "The label " + label + " in notify doesn't match " + words.Some(missed) +
				", because upper and lower case differ"
			found = append(found, Warning(text, "Spell it the same everywhere. This shows the labels", "awa-agent node list")...)
		}
	}
	return found
}

// routedLabels returns each label that an entry of notify names once, as "env=prod".
func routedLabels(targets []notifyconfig.Target) []string {
	var all []string
	for _, t := range targets {
		for _, r := range t.Routes {
			all = slices.Concat(all, words.Labels(r.Labels), words.Labels(r.Except))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// hasInOtherCase reports whether a node lacks a label, but has one that differs only in upper and lower case.
func hasInOtherCase(n awa.Node, label string) bool {
	own := words.Labels(n.Labels)
	isAlike := func(text string) bool { return strings.EqualFold(text, label) }
	return !slices.Contains(own, label) && slices.ContainsFunc(own, isAlike)
}

// uncoveredNodes warns of the nodes whose outage would reach no channel of the local agent. A script covers all nodes.
func uncoveredNodes(e *exam) []Finding {
	if len(e.Targets) == 0 || e.OnEvent != "" {
		return nil
	}
	var uncovered []string
	for _, n := range e.list().nodes {
		covers := func(t notifyconfig.Target) bool { return t.Routes.Select(&n, awa.SeverityCritical) }
		if !slices.ContainsFunc(e.Targets, covers) {
			uncovered = append(uncovered, n.Name)
		}
	}
	if len(uncovered) == 0 {
		return nil
	}
	text := "No entry of notify covers " + words.Some(uncovered) + ", so " + e.Name + " sends no alarm for " +
		verb(len(uncovered), "that node", "these nodes")
	return Warning(text, "Correct label and except_label "+whereToEdit(e, e.Targets[0])+", or add an entry without them. "+
		"This shows the labels", "awa-agent node list")
}

// unusedLabels warns if no node has all of the labels. effect is what that means for the target's entry.
func unusedLabels(e *exam, t notifyconfig.Target, labels map[string]string, effect string) []Finding {
	if len(labels) == 0 {
		return nil
	}
	nodes := e.list().nodes
	if len(nodes) == 0 || slices.ContainsFunc(nodes, func(n awa.Node) bool { return n.HasLabels(labels) }) {
		return nil
	}
	text := "No node has the " + verb(len(labels), "label ", "labels ") + labelsText(labels) +
		", so an entry of notify for " + t.URL.String() + " " + effect
	return Warning(text, "Correct the entry "+whereToEdit(e, t)+", or label the nodes. "+
		"This shows their labels", "awa-agent node list")
}

// whereToEdit says where a target's filter is set.
func whereToEdit(e *exam, t notifyconfig.Target) string {
	if t.IsShared {
		return "with the flags of awa-agent notify add " + channels.ShortID(t.URL.ID()) + " --all"
	}
	return "in " + e.configName()
}

// labelsText returns labels as "env=prod and role=db".
func labelsText(labels map[string]string) string { return strings.Join(words.Labels(labels), " and ") }
