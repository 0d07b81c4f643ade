package report

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// finding is one item of a report, with its state.
type finding struct {
	state  State
	text   string
	counts bool // the text includes the node total
}

// judge collects the findings, worst first, and sets the overall state. Within a state, dead nodes come first, then
// unreachable nodes, then other problems.
func (r *Result) judge() {
	add := func(state State, text string, counts bool) {
		r.State = worse(r.State, state)
		if !slices.ContainsFunc(r.findings, func(f finding) bool { return f.text == text }) {
			r.findings = append(r.findings, finding{state, text, counts})
		}
	}
	problems := filter(r.Status.Nodes, r.problem)
	nodes := func(status, word string, state State) {
		if found := filter(problems, func(n awa.NodeStatus) bool { return r.statusOf(n) == status }); len(found) > 0 {
			text, counts := r.nodesText(word, found)
			add(state, text, counts)
		}
	}
	limits := func(word string, l Limits, count int) State {
		state := l.state(float64(count), r.Counts.Nodes)
		if count == 0 && state != OK {
			add(state, fmt.Sprintf("0 %s, outside of the range %s", word, l.of(state)), false)
		}
		return state
	}
	dead := limits("offline", r.rules.Dead, r.Counts.Dead())
	nodes("Offline", "offline", dead)
	nodes("Mismatch", "mismatch", dead)
	nodes("Unreachable", "unreachable", limits("unreachable", r.rules.Unreachable, r.Counts.Unreachable))
	nodes("Not asked", "not asked in time", Unknown) // an unknown result is never OK
	if r.rules.Stopped != nil {
		nodes("Stopped", "offline", *r.rules.Stopped)
	}
	for _, f := range r.judgeChecks() {
		add(f.state, f.text, false)
	}
	for _, m := range r.measures() {
		if state, text := r.measured(m); state != OK {
			add(state, text, false)
		}
	}
	if len(r.DeadVoters) > 0 && r.rules.NoMajority != OK {
		add(r.rules.NoMajority, phrases[awa.NoMajority], false)
	}
	for _, c := range filter(r.health, condition.shown) {
		add(c.state, r.phrase(c), false)
	}
	if text := r.cutOff(); text != "" {
		add(OK, text, false)
	}
	flapping := filter(r.Status.Nodes, func(n awa.NodeStatus) bool { return n.Flapping > 0 && r.counts(n) })
	if len(flapping) > 0 {
		add(OK, "Flapping: "+namesText(flapping, maxNames), false)
	}
	slices.SortStableFunc(r.findings, func(a, b finding) int { return worstFirst(a.state, b.state) })
}

// nodesText describes nodes with one status: "web5 offline: no answer" or, with several causes, "3 of 300 offline:
// app042 agent not running, app121 no answer". counts reports whether the text includes the total.
func (r Result) nodesText(word string, nodes []awa.NodeStatus) (text string, counts bool) {
	spans, more := fitNames(namesOf(nodes), maxNames)
	names, label := listText(spans, more), r.labelOf(nodes)
	groups := largestFirst(groupBy(nodes, r.causeOf))
	first, share := groups[0][0], fmt.Sprintf("%d of %d %s: ", len(nodes), r.Counts.Nodes, word)
	switch why, fault := r.causeOf(first), r.ownFault(); {
	case fault != "" && count(nodes, missedAlone) == len(nodes):
		return withoutAdvice(fault), false
	case r.keyLead < 0 && count(nodes, hasOtherKey) == len(nodes):
		return r.asked() + " has another key than " + names, false
	case first.Verdict == awa.Unjudged:
		return names + " " + word, false
	case first.Verdict == awa.Unreachable:
		if len(nodes) > 1 && onlyCalls(first) {
			why.text = "their own calls arrive"
		} else if len(nodes) > 1 {
			why.text = "others reach them"
		}
		return cmp.Or(label, names) + " unreachable from " + r.asked() + ", " + why.text, false
	case len(groups) > 1:
		return share + r.causesText(groups), true
	case label != "":
		return label + " " + word + ": " + why.before(fmt.Sprintf("all %d, %s", len(nodes), names)), false
	case more > 0:
		return share + why.before(names), true
	case len(nodes) == 1 && why.serverUp:
		return names + " " + word + ": server up, " + why.text, false
	default:
		return names + " " + word + ": " + why.text, false
	}
}

// causesText names a few causes, each with its nodes, and counts the nodes of the rest.
func (r Result) causesText(groups [][]awa.NodeStatus) string {
	shown := min(few, len(groups))
	parts := each(groups[:shown], func(nodes []awa.NodeStatus) string {
		why, label := r.causeOf(nodes[0]), r.labelOf(nodes)
		spans, more := fitNames(namesOf(nodes), maxRowName)
		if label == "" && more > 0 {
			return why.before(listText(spans, more))
		}
		// With "and", so that the next comma begins another cause.
		return cmp.Or(label, awa.Series(spans, "and")) + " " + why.text
	})
	return listText(parts, len(slices.Concat(groups[shown:]...)))
}

// measure is a number that online nodes have, in the unit of its limits.
type measure struct {
	limits Limits
	of     func(awa.NodeStatus) (value float64, known bool)
	head   string                      // before the names
	text   func(awa.NodeStatus) string // the value, shown after the name
}

func (r Result) measures() []measure {
	return []measure{{
		limits: r.rules.Behind,
		of:     func(n awa.NodeStatus) (float64, bool) { return float64(n.Behind), true },
		text:   func(n awa.NodeStatus) string { return "lacks " + countText(n.Behind, "change") },
	}, {
		limits: r.rules.Skew,
		of: func(n awa.NodeStatus) (float64, bool) {
			d, known := certainSkew(n)
			return inSeconds(d), known
		},
		head: "Clock of ",
		text: func(n awa.NodeStatus) string { return skewText(n) + " " + r.asked() },
	}, {
		limits: r.rules.RTT,
		of:     func(n awa.NodeStatus) (float64, bool) { return inSeconds(n.RTT), true },
		text:   func(n awa.NodeStatus) string { return "answers after " + spanText(n.RTT) },
	}}
}

// measured returns a measure's worst state, and names the nodes in that state, worst first. If most clocks differ from
// the queried agent's, it says that this agent's clock may be wrong.
func (r Result) measured(m measure) (state State, text string) {
	type reading struct {
		node  awa.NodeStatus
		value float64
	}
	var all []reading
	compared := 0 // nodes that have a value, except the agent asked
	for _, n := range r.Status.Nodes {
		value, known := m.of(n)
		if !known || !r.counts(n) {
			continue
		}
		if n.Node.Name != r.Status.Agent {
			compared++
		}
		if s := m.limits.state(value, 0); s != OK {
			if s != state && worse(s, state) == s {
				state, all = s, nil
			}
			if s == state {
				all = append(all, reading{n, value})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b reading) int { return cmp.Compare(b.value, a.value) })
	text = m.head
	if m.head != "" && len(all) > 1 && 2*len(all) > compared {
		text = m.head + r.asked() + " may be wrong: "
	}
	for i, a := range all {
		if i == few {
			return state, fmt.Sprintf("%s and %d more", text, len(all)-i)
		}
		text += []string{"", ", "}[min(i, 1)] + nodeName(a.node.Node.Name) + " " + m.text(a.node)
	}
	return state, text
}

func skewText(n awa.NodeStatus) string {
	if n.Skew < 0 {
		return spanText(n.Skew.Abs()) + " behind"
	}
	return spanText(n.Skew) + " ahead of"
}

// spanText formats a duration for people. Below a second, it has the same precision as perfdata.
func spanText(d time.Duration) string {
	if d < time.Second {
		return decimal(inSeconds(d)*1000) + " ms"
	}
	return decimal(d.Round(time.Millisecond).Seconds()) + " s"
}

// inSeconds returns a duration in seconds, rounded as in perfdata, so that thresholds apply to the value shown.
func inSeconds(d time.Duration) float64 { return round(d.Seconds()) }
