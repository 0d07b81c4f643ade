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
// unreachable nodes, then other problems. problems has the problem nodes by their status.
func (r *Result) judge(problems map[string][]awa.NodeStatus) {
	add := func(state State, text string, counts bool) {
		r.State = worse(r.State, state)
		if !slices.ContainsFunc(r.findings, func(f finding) bool { return f.text == text }) {
			r.findings = append(r.findings, finding{state, text, counts})
		}
	}
	nodes := func(status, word string, state State) {
		if found := problems[status]; len(found) > 0 {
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
	for _, f := range append(r.judgeChecks(), r.judgeReadings()...) {
		add(f.state, f.text, false)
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

// reading is a measurement of an online node, judged by its limits.
type reading struct {
	node  string
	kind  int
	state State
	value float64
	text  string // shown after the node's name
}

// The kinds of readings, in the order in which they are shown.
const (
	readBehind = iota
	readSkew
	readRTT
)

// notableSkew is the smallest clock skew that a row shows regardless of thresholds.
const notableSkew = time.Second

// readings returns the measurements of an online node that are a problem, or are worth a note in its row.
func (r Result) readings(n awa.NodeStatus) (all []reading) {
	name, behind, rtt := n.Node.Name, float64(n.Behind), inSeconds(n.RTT)
	if state := r.rules.Behind.state(behind, 0); state != OK || behind > 0 {
		all = append(all, reading{name, readBehind, state, behind, "lacks " + countText(n.Behind, "change")})
	}
	skew, known := certainSkew(n)
	if state := r.rules.Skew.state(inSeconds(skew), 0); known && (state != OK || skew >= notableSkew) {
		all = append(all, reading{name, readSkew, state, inSeconds(skew), skewText(n) + " " + r.asked()})
	}
	if state := r.rules.RTT.state(rtt, 0); state != OK {
		all = append(all, reading{name, readRTT, state, rtt, "answers after " + spanText(n.RTT)})
	}
	return all
}

// judgeReadings returns a finding for each kind of reading that is a problem, with the worst few nodes. If most clocks
// differ from the queried agent's, it says that this agent's clock may be wrong.
func (r Result) judgeReadings() []finding {
	var bad []reading
	clocks := 0 // those that were compared with the queried agent's
	for _, n := range r.Status.Nodes {
		if !r.counts(n) {
			continue
		}
		bad = append(bad, filter(r.readings(n), func(a reading) bool { return a.state != OK })...)
		if _, known := certainSkew(n); known && n.Node.Name != r.Status.Agent {
			clocks++
		}
	}
	slices.SortStableFunc(bad, func(a, b reading) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), worstFirst(a.state, b.state), cmp.Compare(b.value, a.value))
	})
	return each(groupBy(bad, func(a reading) int { return a.kind }), func(same []reading) finding {
		worst := each(same[:min(few, len(same))], func(a reading) string { return nodeName(a.node) + " " + a.text })
		text := listText(worst, len(same)-len(worst))
		if same[0].kind == readSkew {
			if len(same) > 1 && 2*len(same) > clocks {
				text = r.asked() + " may be wrong: " + text
			}
			text = "Clock of " + text
		}
		return finding{state: same[0].state, text: text}
	})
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
