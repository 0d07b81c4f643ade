package inventory

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"are-we-alive/pkg/words"
)

type ansibleGroup struct {
	name    string
	line    int
	defined bool // false if it only has variables or is only named as a child
	vars    ansibleVars
	parents map[*ansibleGroup]int // with the line that names it as their child
	depth   int                   // the length of the longest path from "all"; set by rankGroups
}

// isBuiltInGroup reports whether every inventory has the group. Such groups don't become labels.
func isBuiltInGroup(name string) bool { return name == "all" || name == "ungrouped" }

// group returns the named group, creating it if necessary.
func (a *ansible) group(name string, line int) *ansibleGroup {
	g := a.groups[name]
	if g == nil {
		g = &ansibleGroup{name: name, line: line, defined: isBuiltInGroup(name), vars: ansibleVars{},
			parents: map[*ansibleGroup]int{}}
		a.groups[name] = g
	}
	return g
}

func (a *ansible) addChild(parent *ansibleGroup, name string, line int) {
	if name == "all" {
		a.stopAtCycle(name, line)
	}
	a.group(name, line).parents[parent] = line
}

func (a *ansible) stopAtCycle(name string, line int) {
	a.stop(line, "the group %q is its own child, directly or through other groups: remove it here", words.Clip(name))
}

// rankGroups sets the depth of every group. It stops the import if the groups form a cycle.
func (a *ansible) rankGroups() {
	a.group("all", 0)
	a.group("ungrouped", 0)
	for _, g := range slices.SortedFunc(maps.Values(a.groups), compareGroupNames) {
		a.rank(g)
	}
}

func (a *ansible) rank(g *ansibleGroup) {
	const inProgress = -1
	if g.depth != 0 || g.name == "all" {
		return
	}
	g.depth = inProgress
	depth := 1
	for _, parent := range slices.SortedFunc(maps.Keys(g.parents), compareGroupNames) {
		if parent.depth == inProgress {
			a.stopAtCycle(g.name, g.parents[parent])
		}
		a.rank(parent)
		depth = max(depth, parent.depth+1)
	}
	g.depth = depth
}

// groupsOf returns all groups of a host. The variables of a later group override those of an earlier one.
func (a *ansible) groupsOf(h *ansibleHost) []*ansibleGroup {
	queue := append([]*ansibleGroup{a.groups["all"]}, h.groups...)
	if len(h.groups) == 0 {
		queue = append(queue, a.groups["ungrouped"])
	}
	found := map[*ansibleGroup]bool{}
	for i := 0; i < len(queue); i++ {
		if g := queue[i]; !found[g] {
			found[g] = true
			queue = slices.AppendSeq(queue, maps.Keys(g.parents))
		}
	}
	a.spend(h.line, len(queue))
	return slices.SortedFunc(maps.Keys(found), func(x, y *ansibleGroup) int {
		return cmp.Or(cmp.Compare(x.depth, y.depth), cmp.Compare(x.priority(), y.priority()), compareGroupNames(x, y))
	})
}

func (g *ansibleGroup) priority() int {
	value, ok := g.vars["ansible_group_priority"]
	if !ok {
		return 1
	}
	priority, err := strconv.Atoi(value.text)
	if err != nil {
		return 1
	}
	return priority
}

func compareGroupNames(x, y *ansibleGroup) int { return cmp.Compare(x.name, y.name) }
