package report

import (
	"fmt"
	"maps"
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

const (
	// maxListedChecks limits the lines about local checks.
	maxListedChecks = 20
	// checkServersRoom limits the names of servers in such a line, in bytes.
	checkServersRoom = 60
)

// localChecks adds a line for each local check, with the servers on which it passes and those that lack it.
//
//	Local check disk passes on web1-web9, and is missing on db1
func (t *table) localChecks(r Result) {
	// Only an agent's own answer has the checks that pass.
	agents := filter(r.Status.Nodes, func(n awa.NodeStatus) bool { return n.Verdict == awa.Online && n.Self != nil })
	states := map[string]map[string]awa.CheckState{} // by check and server
	for _, n := range agents {
		for _, c := range n.Checks {
			if states[c.Name] == nil {
				states[c.Name] = map[string]awa.CheckState{}
			}
			states[c.Name][n.Node.Name] = c.State
		}
	}
	names := slices.SortedFunc(maps.Keys(states), words.CompareNames)
	for _, name := range names[:min(len(names), maxListedChecks)] {
		var passing, lacking []string
		for _, n := range agents {
			switch state, hasIt := states[name][n.Node.Name]; {
			case !hasIt:
				lacking = append(lacking, n.Node.Name)
			case state == awa.CheckOK:
				passing = append(passing, n.Node.Name)
			}
		}
		t.addSentence("", localCheckText(name, passing, lacking))
	}
	if more := len(names) - maxListedChecks; more > 0 {
		t.addSentence("", fmt.Sprintf("and %s (-o json has all)", words.Count(more, "more local check")))
	}
}

func localCheckText(name string, passing, lacking []string) string {
	text := "Local check " + safe(name) + " passes on no server"
	if len(passing) > 0 {
		text = "Local check " + safe(name) + " passes on " + plain(words.Names(passing, checkServersRoom))
	}
	if len(lacking) > 0 {
		text += ", and is missing on " + plain(words.Names(lacking, checkServersRoom))
	}
	return text
}
