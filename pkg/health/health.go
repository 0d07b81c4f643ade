// Package health computes which health codes are active, and what to do about each. It also defines
// what a majority is. It has no state and makes no calls: pings are left to package watch, lists to package replica, and the
// weight of a code to package report. This package is for the agent only.
package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
)

// Agent is what an agent knows at one moment.
type Agent struct {
	UID, Name string
	HasKey    bool
	// Found are the conditions that its parts find without a sweep: of itself, and of agents that are not on its list.
	Found []awa.Condition

	Swept      bool // false before the first sweep
	Nodes      []awa.NodeStatus
	Isolated   bool // it reached no other agent, though there are some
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
	// CallerIP returns where an agent has called from, "" if it has not.
	CallerIP(uid string) string
}

// Lag is how far the list of this agent was behind that of another one when the nodes were judged.
// The zero Lag means that no agent was ahead.
type Lag struct {
	Changes uint64 // that it lacked
	Agent   string // name of the node whose agent has them
	State   uint64 // of that agent's list
}

// NotReached says that other agents can't reach this one, though it reaches them. The
// zero NotReached says that they can.
type NotReached struct {
	Addr string // of this agent's entry
	// By are the names of the agents that can't, Of is how many reported what they see.
	By []string
	Of int
	// Verdict, Stage and Error are those of one of them, which was asked for a ping.
	Verdict awa.Verdict
	Stage   awa.Stage
	Error   string
}

// Conditions returns the health codes that hold, for anyone who asks this agent: the facts, and what to read where
// voters are lost for good. No text names the command for that, because an agent that is cut off can't know whether
// the others run.
func (a Agent) Conditions() []awa.Condition {
	all := a.Facts()
	_, _, otherKey := a.judgeVoters()
	i := slices.IndexFunc(all, func(c awa.Condition) bool { return c.Code == awa.NoMajority && c.Agent == "" })
	if i >= 0 && len(otherKey) == 0 {
		all[i].Text += ". If voters are lost for good, see docs/when-servers-are-lost.md"
	}
	return all
}

// Facts returns the health codes that hold: what this agent finds of itself and
// of agents that are not on its list, what the lists of those on it have to do
// with its own, what they say of themselves, and how the voters are.
func (a Agent) Facts() []awa.Condition {
	var all []awa.Condition
	own := a.UID
	told := map[awa.Condition]bool{} // those about an agent without their texts
	add := func(c awa.Condition) {
		key := c
		if c.Agent != "" {
			key.Text = ""
		}
		if !told[key] {
			told[key] = true
			all = append(all, c)
		}
	}
	for _, c := range a.found() {
		add(c)
	}
	for _, n := range a.Nodes {
		if c := a.blocked(n); c.Code != "" {
			add(c)
		}
		for _, code := range n.Ails {
			add(awa.Condition{Code: code, Agent: n.Node.Name, Text: code.Of(n.Node.Name)})
		}
		if n.Self == nil || n.Verdict != awa.Online || n.Self.UID == own {
			continue
		}
		if code := a.Peers.Compare(*n.Self); code != "" {
			add(awa.Condition{Code: code, Agent: n.Node.Name, Text: code.Of(n.Node.Name)})
		}
		for _, code := range n.Self.Health {
			add(awa.Condition{Code: code, Agent: n.Node.Name, Text: code.Of(n.Node.Name)})
		}
	}
	if c := a.votersCondition(); c.Code != "" {
		add(c)
	}
	for _, c := range a.quiet() {
		add(c)
	}
	order := awa.HealthCodes()
	slices.SortStableFunc(all, func(x, y awa.Condition) int {
		return slices.Index(order, x.Code) - slices.Index(order,
			y.Code)
	})
	if c := a.oldList(); c.Code != "" { // first, since it is about all of the answer
		all = slices.Insert(all, 0, c)
	}
	return all[:min(len(all), awa.MaxConditions)] // the gravest
}

// Own returns the conditions that the agent finds of itself.
func (a Agent) Own() []awa.Condition {
	return slices.DeleteFunc(append(a.found(), a.oldList()), func(c awa.Condition) bool { return c.Agent != a.Name })
}

// found returns Found with the agent's name, and whether others reach it.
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

// oldList says that the nodes were judged by an old list.
func (a Agent) oldList() awa.Condition {
	if a.Lag.Changes == 0 {
		return awa.Condition{}
	}
	own := a.Name
	return awa.Condition{Code: awa.OldList, Agent: own, Text: fmt.Sprintf("the node list of %s is %s old, and %s "+
		"has a newer list: ask another agent, or check the log of %[1]s", own,
		Count(int(a.Lag.Changes), "change"), a.Lag.Agent)}
}

// quiet are the conditions that a status has as numbers too.
func (a Agent) quiet() []awa.Condition {
	var all []awa.Condition
	own := a.Name
	tell := func(code awa.HealthCode, name string) {
		all = append(all, awa.Condition{Code: code, Agent: name, Text: code.Of(name)})
	}
	if a.Isolated {
		why := cmp.Or(a.onlyMoved(a.Nodes), ownFault(own, a.Nodes), awa.Isolated.Of(own))
		all = append(all, awa.Condition{Code: awa.Isolated, Agent: own, Text: why})
	}
	if !a.HasKey {
		tell(awa.NoKey, own)
	}
	for _, n := range a.Nodes {
		if n.Verdict != awa.Online {
			continue
		}
		if n.SkewError > 0 && n.Skew.Abs()-n.SkewError > awa.DefaultMaxSkew {
			tell(awa.ClockSkew, n.Node.Name)
		}
		if n.Behind > 0 {
			tell(awa.Behind, n.Node.Name)
		}
	}
	return all
}

// SomeOf names the first of some agents, and counts the rest.
func SomeOf(names []string) string {
	text := strings.Join(names[:min(len(names), namedMost)], ", ")
	if more := len(names) - namedMost; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// namedMost is how many agents a sentence names.
const namedMost = 3

// Count returns "1 node" or "2 nodes".
func Count(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}
