package report

import (
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
)

// DefaultHealth returns the default state of every known health code.
func DefaultHealth() map[awa.HealthCode]State {
	all := map[awa.HealthCode]State{}
	for _, code := range awa.HealthCodes() {
		all[code] = stateOf(code.Severity())
	}
	return all
}

func stateOf(s awa.Severity) State {
	switch s {
	case awa.SeverityOK:
		return OK
	case awa.SeverityCritical:
		return Critical
	}
	return Warning
}

// condition is an active health code and its state.
type condition struct {
	awa.Condition
	state State
}

// healthState returns the state for a code. An unknown code from a newer version counts as a warning.
func (r Rules) healthState(code awa.HealthCode) State {
	if r.Health == nil {
		return OK
	}
	if state, ok := r.Health[code]; ok {
		return state
	}
	return stateOf(code.Severity())
}

// conditions returns the active health codes of the selected nodes, worst first, skipping nodes under maintenance.
// Cluster-wide codes are omitted if nodes are selected by name, and with any other selection if they are OK.
// awa.OldList is always included, because it affects the whole status.
func (r Result) conditions(selected []awa.NodeStatus, all []awa.Condition) []condition {
	var found []condition
	for _, c := range all {
		state := r.rules.healthState(c.Code)
		if c.Code == awa.OldList {
			found = append(found, condition{c, state})
			continue
		}
		if c.Agent != "" {
			i := indexOf(selected, c.Agent)
			if i < 0 && (r.named || indexOf(r.all, c.Agent) >= 0) || i >= 0 && selected[i].Node.InMaintenance(r.at) {
				continue
			}
		} else if r.named || state == OK && len(selected) < len(r.all) {
			continue
		}
		found = append(found, condition{c, state})
	}
	slices.SortStableFunc(found, func(a, b condition) int { return worstFirst(a.state, b.state) })
	return found
}

// Condition is an active health code, formatted for display.
type Condition struct {
	State State  // OK if the code doesn't count as a problem
	Code  string // with the agent where Text does not name it: "DISK_FULL on n4"
	Text  string
}

// Conditions returns the active health codes, worst first.
func (r Result) Conditions() []Condition {
	return each(r.health, func(c condition) Condition { return Condition{c.state, c.head(), safe(c.Text)} })
}

// healthOf returns the conditions of a node's agent.
func (r Result) healthOf(n awa.NodeStatus) []condition {
	return filter(r.health, func(c condition) bool { return c.Agent != "" && awa.NameKey(c.Agent) == n.Node.Key() })
}

// countProblems returns how many of the conditions count as a problem.
func countProblems(all []condition) int {
	return count(all, func(c condition) bool { return c.state != OK })
}

// shown reports whether the condition appears without -vv.
func (c condition) shown() bool { return c.state != OK || !c.Code.Quiet() }

// phrases has a short description for each health code. %s is replaced by the agents' names. awa.OldList has none,
// because only its own text says how old the list is.
var phrases = map[awa.HealthCode]string{
	awa.OtherCluster: "%s in another cluster",
	awa.OtherHistory: "%s follows another node list",
	awa.Diverged:     "Node list of %s conflicts with the cluster",
	awa.DataDamaged:  "Files of %s damaged",
	awa.Duplicate:    "Two agents claim to be %s",
	awa.DiskFull:     "Disk of %s full",
	awa.DiskReadOnly: "Disk of %s read-only",
	awa.NoMajority:   "Node list read-only",
	awa.NoLeader:     "Node list read-only",
	awa.NotReached:   "Others can't reach %s",
	awa.NotNotified:  "%s can't send notifications",
	awa.Unlisted:     "%s not on the node list",
	awa.SetAside:     "Changes of %s saved to a file",
	awa.OtherName:    "Server of %s renamed",
	awa.LastMajority: "One more lost voter makes the node list read-only",
	awa.Isolated:     "%s reaches no other agent",
	awa.ClockSkew:    "Clock of %s wrong",
	awa.Behind:       "Node list of %s lacks changes",
	awa.NoKey:        "%s has no key",
}

// phrase briefly describes a code and names all agents that have it. If the code has no phrase, or its phrase needs an
// agent and there is none, it uses the start of the condition's text.
func (r Result) phrase(c condition) string {
	same := filter(r.health, func(other condition) bool { return other.Code == c.Code && other.Agent != "" })
	agents := each(same, func(other condition) string { return other.Agent })
	text, known := phrases[c.Code]
	if !known || len(agents) == 0 && strings.Contains(text, "%s") {
		return clip(plain(strings.ReplaceAll(withoutAdvice(c.Text), string(c.Code), "a problem")), maxWhy)
	}
	return strings.Replace(plain(text), "%s", joinNames(agents, maxNames), 1)
}

// text is the condition in one sentence.
func (c condition) text() string { return c.head() + ": " + safe(c.Text) }

// head returns the code, and adds the agent's name if the text omits it or has an ambiguous "this agent".
func (c condition) head() string {
	code := safe(string(c.Code))
	if c.Agent == "" || strings.Contains(c.Text, c.Agent) && !strings.Contains(c.Text, "this agent") {
		return code
	}
	return code + " on " + nodeName(c.Agent)
}
