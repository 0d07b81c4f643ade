// Package health computes which health codes are active, and what to do about each. It also defines what a majority
// is. It has no state and makes no network calls. It leaves pings to package watch, lists to package replica, and a
// code's effect on the check result to package report. This package is for the agent only.
package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
)

// Agent is a snapshot of what an agent knows.
type Agent struct {
	UID, Name string
	HasKey    bool
	// Found are the conditions detected without a sweep, about this agent and about unlisted agents.
	Found []awa.Condition

	Swept      bool // false before the first sweep
	Nodes      []awa.NodeStatus
	Isolated   bool // there are other agents, and it reached none
	Lag        Lag
	NotReached NotReached

	Voters     []string      // uids
	Leaderless time.Duration // for how long no leader has been known
	NameOf     func(uid string) string
	Peers      Peers
}

// Peers is what an agent has heard from others.
type Peers interface {
	// Compare returns how another agent's list differs from ours, "" if it doesn't.
	Compare(awa.Self) awa.HealthCode
	// CallsSince reports whether an agent has called since a time, and still does.
	CallsSince(uid string, since time.Time) bool
	// CallerIP returns the source address of an agent's calls, or "" if it has not called.
	CallerIP(uid string) string
}

// Lag is how far this agent's list was behind another agent's list during a sweep. The zero Lag means that no agent
// was ahead.
type Lag struct {
	Changes uint64 // number of missing changes
	Agent   string // name of the node whose agent has them
	State   uint64 // of that agent's list
}

// NotReached reports that other agents can't reach this agent, although it reaches them. The zero value means they
// can.
type NotReached struct {
	Addr string // of this agent's entry
	// By names the agents that can't reach it. Of counts the agents that watch it and answered.
	By []string
	Of int
	// Verdict, Stage and Error are the result of a fresh ping by one of those agents.
	Verdict awa.Verdict
	Stage   awa.Stage
	Error   string
}

// Conditions returns Facts, plus a pointer to the documentation on permanently lost voters. No text names the
// recovery command, because an agent that is cut off can't know whether the others are running.
func (a Agent) Conditions() []awa.Condition {
	all := a.Facts()
	_, _, otherKey := a.judgeVoters()
	i := slices.IndexFunc(all, func(c awa.Condition) bool { return c.Code == awa.NoMajority && c.Agent == "" })
	if i >= 0 && len(otherKey) == 0 {
		all[i].Text += ". If voters are lost for good, see WHEN SERVERS ARE LOST in man awa-agent"
	}
	return all
}

// Facts returns the active health codes: those about this agent and unlisted agents, conflicts with other agents'
// lists, the codes that other agents report about themselves, and the state of the voters.
func (a Agent) Facts() []awa.Condition {
	all := a.found()
	for _, n := range a.Nodes {
		if c := a.blocked(n); c.Code != "" {
			all = append(all, c)
		}
		for _, code := range a.codesOf(n) {
			all = append(all, conditionOf(code, n.Node.Name))
		}
	}
	all = append(all, a.votersCondition(), a.isolated())
	if !a.HasKey {
		all = append(all, conditionOf(awa.NoKey, a.Name))
	}
	told := map[awa.Condition]bool{} // keyed without Text if about an agent
	all = slices.DeleteFunc(all, func(c awa.Condition) bool {
		if c.Agent != "" {
			c.Text = ""
		}
		again := told[c]
		told[c] = true
		return again || c.Code == ""
	})
	order := awa.HealthCodes()
	slices.SortStableFunc(all, func(x, y awa.Condition) int {
		return slices.Index(order, x.Code) - slices.Index(order, y.Code)
	})
	if c := a.oldList(); c.Code != "" { // first, because it affects the whole answer
		all = slices.Insert(all, 0, c)
	}
	return all[:min(len(all), awa.MaxConditions)] // keep the most severe
}

// codesOf returns the health codes of a node: those that its agent reports, and those that its answer shows.
func (a Agent) codesOf(n awa.NodeStatus) []awa.HealthCode {
	codes := slices.Clone(n.Ails)
	if n.Verdict != awa.Online {
		return codes
	}
	if n.Self != nil && n.Self.UID != a.UID {
		if code := a.Peers.Compare(*n.Self); code != "" {
			codes = append(codes, code)
		}
		codes = append(codes, n.Self.Health...)
	}
	if n.SkewError > 0 && n.Skew.Abs()-n.SkewError > awa.DefaultMaxSkew {
		codes = append(codes, awa.ClockSkew)
	}
	if n.Behind > 0 {
		codes = append(codes, awa.Behind)
	}
	return codes
}

// conditionOf returns a condition of the named agent with the code's usual text.
func conditionOf(code awa.HealthCode, agent string) awa.Condition {
	return awa.Condition{Code: code, Agent: agent, Text: code.Of(agent)}
}

// Own returns the conditions about this agent itself.
func (a Agent) Own() []awa.Condition {
	return slices.DeleteFunc(append(a.found(), a.oldList()), func(c awa.Condition) bool { return c.Agent != a.Name })
}

// found returns Found, with this agent's uid replaced by its name, plus the result of unreached.
func (a Agent) found() (all []awa.Condition) {
	for _, c := range append(slices.Clip(a.Found), a.unreached()) {
		if c.Agent == a.UID { // it is not on the list
			c.Agent = a.Name
		}
		if c.Code != "" {
			all = append(all, c)
		}
	}
	return all
}

// oldList returns the OldList condition if the sweep used an outdated list.
func (a Agent) oldList() awa.Condition {
	if a.Lag.Changes == 0 {
		return awa.Condition{}
	}
	own := a.Name
	return awa.Condition{Code: awa.OldList, Agent: own, Text: fmt.Sprintf("the node list of %s is %s old, and %s "+
		"has a newer list: ask another agent, or check the log of %[1]s", own,
		Count(int(a.Lag.Changes), "change"), a.Lag.Agent)}
}

// isolated returns the Isolated condition if this agent reached no other.
func (a Agent) isolated() awa.Condition {
	if !a.Isolated {
		return awa.Condition{}
	}
	why := cmp.Or(a.onlyMoved(a.Nodes), ownFault(a.Name, a.Nodes), awa.Isolated.Of(a.Name))
	return awa.Condition{Code: awa.Isolated, Agent: a.Name, Text: why}
}

// SomeOf lists the first namedMost names and counts the rest.
func SomeOf(names []string) string {
	text := strings.Join(names[:min(len(names), namedMost)], ", ")
	if more := len(names) - namedMost; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// namedMost is the maximum number of agents that a message names.
const namedMost = 3

// Count returns "1 node" or "2 nodes".
func Count(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}
