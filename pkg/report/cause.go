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

// words returns why a node is not online, such as "resolve: no such host". An explanation comes first if it is certain.
func (r Result) words(n awa.NodeStatus) string {
	if n.Goodbye != nil && n.Verdict == awa.Offline {
		return n.Goodbye.Text(r.clock(n.Goodbye.At))
	}
	return n.Failure()
}

// today is the age up to which a time is shown without its date.
const today = 20 * time.Hour

// clock formats a time in the reader's zone: "at 12:03", with the date if it is not recent. It returns "" for the zero
// time.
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

// cause is why a node is not online, in a few words that fit several nodes.
type cause struct {
	text     string
	silent   bool // nothing answers
	serverUp bool // its server refuses the connection
}

// causeOf chooses the words for a node by its status and by awa.Cause.
func causeOf(n awa.NodeStatus) cause {
	switch code := n.Cause(); {
	case n.Verdict == awa.Unjudged:
		return cause{}
	case n.Verdict == awa.Unreachable:
		return cause{text: whoReaches(n)}
	case n.Goodbye != nil && n.Verdict == awa.Offline:
		return cause{text: "agent stopped " + whyStopped(n.Goodbye.Reason)}
	case n.AgentDown():
		return cause{text: "agent not running", serverUp: true}
	case code == awa.CauseOtherCluster:
		return cause{text: awa.FromOtherCluster}
	case n.LostData():
		return cause{text: "agent lost its data"}
	case code == awa.CausePortClosed:
		return cause{text: awa.PortClosed, serverUp: true}
	case code == awa.CauseNoAnswer, n.Told > 0:
		return cause{text: "no answer", silent: true}
	case code == awa.CauseTimeout:
		return cause{text: "no answer after connecting", silent: true}
	case code == awa.CauseNoSuchHost:
		return cause{text: "name unknown"}
	}
	why := brief(n.Failure())
	switch n.Stage {
	case awa.StageReply:
		why = brief(n.Error)
	case awa.StageTLS: // what to do follows, and Advice has it
		why, _, _ = strings.Cut(brief(n.Error), ": ")
	}
	return cause{text: cmp.Or(clip(why, maxWhy), "no reason given")}
}

// before puts the cause before the nodes that have it.
func (c cause) before(nodes string) string {
	if c.silent {
		return c.text + " from " + nodes
	}
	return c.text + " on " + nodes
}

// whoReaches describes the evidence that an unreachable node is alive.
func whoReaches(n awa.NodeStatus) string {
	switch {
	case onlyCalls(n):
		return "its own calls arrive"
	case len(n.SeenBy) > 1:
		return fmt.Sprintf("%d others reach it", len(n.SeenBy))
	case len(n.SeenBy) == 1:
		return safe(n.SeenBy[0]) + " reaches it"
	}
	return "others reach it"
}

// onlyCalls reports whether no agent was seen to reach an unreachable node.
func onlyCalls(n awa.NodeStatus) bool { return n.Asked+n.Told+len(n.SeenBy) == 0 }

// whyStopped is why an agent was stopped.
func whyStopped(reason awa.StopReason) string {
	switch reason {
	case awa.StopRestart, awa.StopShutdown, awa.StopReboot:
		return "for a " + string(reason)
	}
	return reason.String()
}

// nodesText describes nodes with one status: "web5 offline: no answer" or, with several causes, "3 of 300 offline:
// app042 agent not running, app121 no answer". counts reports whether the text includes the total.
func (r Result) nodesText(word string, nodes []awa.NodeStatus) (text string, counts bool) {
	follows := func(n awa.NodeStatus) bool { return n.Verdict == awa.Unreachable || unresolved(n) }
	if fault := r.ownFault(); fault != "" && len(filter(nodes, follows)) == len(nodes) {
		text, _, _ = strings.Cut(fault, ": ")
		return text, false
	}
	groups := r.groupsOf(nodes)
	first, names := groups[0], fitNames(namesOf(nodes), maxNames)
	same, other := r.keys()
	switch {
	case other > same && len(filter(nodes, hasOtherKey)) == len(nodes):
		return r.asked() + " has another key than " + names.String(), false
	case first.cause == cause{}:
		return fmt.Sprintf("%s %s", names, word), false
	case nodes[0].Verdict == awa.Unreachable:
		others := first.cause.text
		if len(nodes) > 1 && onlyCalls(first.nodes[0]) {
			others = "their own calls arrive"
		} else if len(nodes) > 1 {
			others = "others reach them"
		}
		return cmp.Or(r.labelOf(nodes), names.String()) + " unreachable from " + r.asked() + ", " + others, false
	case len(groups) > 1:
		return fmt.Sprintf("%d of %d %s: %s", len(nodes), r.Counts.Nodes, word, causesText(groups)), true
	case first.label != "":
		all := fmt.Sprintf("all %d, %s", len(nodes), names)
		return first.label + " " + word + ": " + first.cause.before(all), false
	case names.more > 0:
		return fmt.Sprintf("%d of %d %s: %s", len(nodes), r.Counts.Nodes, word, first.cause.before(names.String())), true
	case len(nodes) == 1 && first.cause.serverUp:
		return fmt.Sprintf("%s %s: server up, %s", names, word, first.cause.text), false
	}
	return fmt.Sprintf("%s %s: %s", names, word, first.cause.text), false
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
		names := fitNames(namesOf(g.nodes), maxRowName)
		// With "and", so that the next comma begins another cause.
		part := cmp.Or(g.label, awa.Series(names.spans, "and")) + " " + g.cause.text
		if g.label == "" && names.more > 0 {
			part = g.cause.before(names.String())
		}
		text += []string{"", ", "}[min(i, 1)] + part
	}
	return text
}

// group is some nodes with one cause.
type group struct {
	cause cause
	label string // a label that exactly these nodes have, or ""
	nodes []awa.NodeStatus
}

// groupsOf groups nodes by their causes, the largest group first.
func (r Result) groupsOf(nodes []awa.NodeStatus) (all []group) {
	having := labelsOf(r.all)
	for _, same := range groupBy(nodes, causeOf) {
		all = append(all, r.byLabel(group{cause: causeOf(same[0]), nodes: same}, having)...)
	}
	slices.SortStableFunc(all, func(a, b group) int { return cmp.Compare(len(b.nodes), len(a.nodes)) })
	return all
}

// byLabel splits off each set of nodes that is at least half of the group and has a label that no other node has, so
// that a dead rack is reported as one failure. It ignores labels that all selected nodes have. It does nothing if nodes
// were selected by name, because the other nodes are unknown.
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

// labelOf returns a label that exactly these nodes have, or "".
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
func namesText(nodes []awa.NodeStatus, room int) string { return joinNames(namesOf(nodes), room) }

// joinNames is namesText for names.
func joinNames(names []string, room int) string { return fitNames(names, room).String() }

func namesOf(nodes []awa.NodeStatus) (names []string) {
	for _, n := range nodes {
		names = append(names, n.Node.Name)
	}
	return names
}

// nameList is some names or spans of names, and how many more names there are.
type nameList struct {
	spans []string
	more  int
}

func (l nameList) String() string {
	if l.more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(l.spans, ", "), l.more)
	}
	return strings.Join(l.spans, ", ")
}

// fitNames lists the names that fit into room bytes, at least one, in natural order, and counts the rest. Three or more
// consecutively numbered names become a span: "n1-n9".
func fitNames(names []string, room int) (list nameList) {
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
		all = all[n:]
		longer := nameList{append(list.spans, text), len(all)}
		if len(list.spans) > 0 && (len(longer.spans) > maxNamed || len(longer.String()) > room) {
			break
		}
		list = longer
	}
	return list
}
