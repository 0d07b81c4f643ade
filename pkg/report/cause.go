package report

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
)

// words are why a node is not online: "resolve: no such host". What they mean stands
// before them where that is sure.
func (r Result) words(n awa.NodeStatus) string {
	if n.Goodbye != nil && n.Verdict == awa.Offline {
		return n.Goodbye.Text(r.clock(n.Goodbye.At))
	}
	return n.Failure()
}

// today is how long ago a time of the day alone can be taken for.
const today = 20 * time.Hour

// clock is a moment as the reader's clock shows it: "at 12:03", or with its day where that
// is another one. It is "" for the zero time.
func (r Result) clock(at time.Time) string {
	local := at.In(r.at.Location())
	switch {
	case at.IsZero():
		return ""
	case r.at.Sub(at).Abs() < today:
		return "at " + local.Format("15:04")
	}
	return "on " + local.Format("2006-01-02 at 15:04")
}

// shortNotRunning is awa.NotRunning where there is little room.
const shortNotRunning = "agent not running"

// callsArrive is said of a node that no agent was seen to reach, and whose agent runs.
const callsArrive = "its own calls arrive"

// cause is why a node is not online, in a few words that fit several nodes.
func (r Result) cause(n awa.NodeStatus) string {
	switch cause := n.Cause(); {
	case n.Verdict == awa.Unjudged:
		return ""
	case n.Verdict == awa.Unreachable && len(n.SeenBy) > 1:
		return fmt.Sprintf("%d others reach it", len(n.SeenBy))
	case n.Verdict == awa.Unreachable && len(n.SeenBy) == 1:
		return safe(n.SeenBy[0]) + " reaches it"
	case n.Verdict == awa.Unreachable && n.Asked+n.Told > 0:
		return "others reach it"
	case n.Verdict == awa.Unreachable:
		return callsArrive
	case n.Goodbye != nil && n.Verdict == awa.Offline:
		return "agent stopped " + whyStopped(n.Goodbye.Reason)
	case n.AgentDown():
		return shortNotRunning
	case cause == awa.CausePortClosed:
		return awa.PortClosed
	case cause == awa.CauseNoAnswer, n.Told > 0:
		return "no answer"
	case cause == awa.CauseTimeout:
		return "no answer after connecting"
	case cause == awa.CauseNoSuchHost:
		return "name unknown"
	}
	why := brief(strings.TrimPrefix(n.Failure(), string(awa.StageReply)+": "))
	if n.Stage == awa.StageTLS { // what to do follows, and Advice has it
		why, _, _ = strings.Cut(brief(n.Error), ": ")
	}
	return cmp.Or(clip(why, maxWhy), "no reason given")
}

// whyStopped is why an agent was stopped.
func whyStopped(reason awa.StopReason) string {
	switch reason {
	case awa.StopRestart, awa.StopShutdown, awa.StopReboot:
		return "for a " + string(reason)
	}
	return reason.String()
}

// nodesText says which nodes are how, and why, and whether it says of how many: "web5 offline: no answer", or, with
// several causes, "3 of 300 offline: app042 agent not running, app121 no answer".
func (r Result) nodesText(word string, nodes []awa.NodeStatus) (text string, counts bool) {
	follows := func(n awa.NodeStatus) bool { return n.Verdict == awa.Unreachable || unresolved(n) }
	if fault := r.ownFault(); fault != "" && len(filter(nodes, follows)) == len(nodes) {
		text, _, _ = strings.Cut(fault, ": ")
		return text, false
	}
	groups := r.groupsOf(nodes)
	first, names := groups[0], namesText(nodes, maxNames)
	same, other := r.keys()
	switch {
	case other > same && len(filter(nodes, hasOtherKey)) == len(nodes):
		return r.asked() + " has another key than " + names, false
	case first.cause == "":
		return names + " " + word, false
	case nodes[0].Verdict == awa.Unreachable:
		others := first.cause
		if len(nodes) > 1 && others == callsArrive {
			others = "their own calls arrive"
		} else if len(nodes) > 1 {
			others = "others reach them"
		}
		return cmp.Or(r.labelOf(nodes), names) + " unreachable from " + r.asked() + ", " + others, false
	case len(groups) > 1:
		return fmt.Sprintf("%d of %d %s: %s", len(nodes), r.Counts.Nodes, word, causesText(groups)), true
	case first.label != "":
		return fmt.Sprintf("%s %s: %s all %d, %s", first.label, word, onto(first.cause), len(nodes), names), false
	case strings.HasSuffix(names, " more"):
		return fmt.Sprintf("%d of %d %s: %s %s", len(nodes), r.Counts.Nodes, word, onto(first.cause), names), true
	case len(nodes) == 1 && (first.cause == shortNotRunning || first.cause == awa.PortClosed):
		return names + " " + word + ": server up, " + first.cause, false
	}
	return names + " " + word + ": " + first.cause, false
}

// causesText names several causes, each with its nodes, and counts the nodes of the rest.
func causesText(groups []group) (text string) {
	for i, g := range groups {
		if len(text) > maxCauses {
			rest := 0
			for _, g := range groups[i:] {
				rest += len(g.nodes)
			}
			return fmt.Sprintf("%s and %d more", text, rest)
		}
		who := cmp.Or(g.label, namesText(g.nodes, maxRowName))
		if strings.HasSuffix(who, " more") {
			who = onto(g.cause) + " " + who
		} else { // with "and", so that the next comma begins another cause
			who = awa.Series(strings.Split(who, ", "), "and") + " " + g.cause
		}
		text += []string{"", ", "}[min(i, 1)] + who
	}
	return text
}

// onto is a cause before the nodes that have it.
func onto(cause string) string {
	if strings.HasPrefix(cause, "no answer") {
		return cause + " from"
	}
	return cause + " on"
}

// group is some nodes with one cause.
type group struct {
	cause string
	label string // that all of them have and no other node, "" for none
	nodes []awa.NodeStatus
}

// groupsOf groups nodes by their causes, the largest group first.
func (r Result) groupsOf(nodes []awa.NodeStatus) (all []group) {
	having := labelsOf(r.all)
	for _, same := range groupBy(nodes, r.cause) {
		all = append(all, r.byLabel(group{cause: r.cause(same[0]), nodes: same}, having)...)
	}
	slices.SortStableFunc(all, func(a, b group) int { return cmp.Compare(len(b.nodes), len(a.nodes)) })
	return all
}

// byLabel splits off the nodes that have a label which no other node has, as long as they are half of the group: a dead
// rack is one thing. A label that every selected node has says nothing, and with nodes selected by name the others are
// not known.
func (r Result) byLabel(g group, having map[Label]int) []group {
	if r.named {
		return []group{g}
	}
	var best Label
	hit := labelsOf(g.nodes)
	for l, n := range hit {
		whole := n == having[l] && n < len(r.Status.Nodes) && n >= fewNodes && 2*n >= len(g.nodes)
		if whole && (n > hit[best] || n == hit[best] && l.String() < best.String()) {
			best = l
		}
	}
	if hit[best] == 0 {
		return []group{g}
	}
	has := func(n awa.NodeStatus) bool { return n.Node.Labels[best.Key] == best.Value }
	with := group{cause: g.cause, label: clip(plain(best.String()), maxWhy), nodes: filter(g.nodes, has)}
	rest := group{cause: g.cause, nodes: slices.DeleteFunc(slices.Clone(g.nodes), has)}
	if len(rest.nodes) == 0 {
		return []group{with}
	}
	return append([]group{with}, r.byLabel(rest, having)...)
}

// labelsOf returns how many nodes have each label.
func labelsOf(nodes []awa.NodeStatus) map[Label]int {
	all := map[Label]int{}
	for _, n := range nodes {
		for key, value := range n.Node.Labels {
			all[Label{key, value}]++
		}
	}
	return all
}

// labelOf returns the label that these nodes have and no other one, "" for none.
func (r Result) labelOf(nodes []awa.NodeStatus) string {
	if len(nodes) < fewNodes {
		return ""
	}
	if groups := r.byLabel(group{nodes: nodes}, labelsOf(r.all)); len(groups) == 1 {
		return groups[0].label
	}
	return ""
}

// namesText names nodes in about room bytes: "n1-n9, n12 and 7 more".
func namesText(nodes []awa.NodeStatus, room int) string {
	var names []string
	for _, n := range nodes {
		names = append(names, n.Node.Name)
	}
	return joinNames(names, room)
}

// joinNames joins as many names as fit into room bytes, and at least one, in their natural order, and counts the rest.
// Three and more of which only a number differs, by one from each to the next, become one span: "n1-n9".
func joinNames(names []string, room int) string {
	type numbered struct {
		name, stem string
		number     uint64
		ok         bool
	}
	all := make([]numbered, len(names))
	for i, name := range names {
		stem := strings.TrimRight(name, "0123456789")
		n, err := strconv.ParseUint(name[len(stem):], 10, 64)
		all[i] = numbered{name, stem, n, err == nil}
	}
	slices.SortFunc(all, func(a, b numbered) int {
		return cmp.Or(cmp.Compare(a.stem, b.stem), cmp.Compare(a.number, b.number), cmp.Compare(a.name, b.name))
	})
	follows := func(a, b numbered) bool {
		if !a.ok || !b.ok || a.stem != b.stem || b.number != a.number+1 {
			return false
		}
		return len(a.name) == len(b.name) || a.name[len(a.stem)] != '0' && b.name[len(b.stem)] != '0'
	}
	var spans []string
	joined := ""
	for len(all) > 0 {
		n := 1
		for n < len(all) && follows(all[n-1], all[n]) {
			n++
		}
		if n < 3 {
			n = 1
		}
		text := nodeName(all[0].name)
		if n > 1 {
			to := "-"
			if strings.Contains(all[0].stem, "-") {
				to = " to "
			}
			text += to + nodeName(all[n-1].name)
		}
		spans, all = append(spans, text), all[n:]
		longer := strings.Join(spans, ", ")
		if len(all) > 0 {
			longer += fmt.Sprintf(" and %d more", len(all))
		}
		if joined != "" && (len(spans) > maxNamed || len(longer) > room) {
			break
		}
		joined = longer
	}
	return joined
}
