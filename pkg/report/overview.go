package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
)

// Advice is what to do about nodes that are not online for the same reason.
type Advice struct {
	Nodes string // "web5-web8"
	Text  string // "systemctl start awa-agent starts it, journalctl -u awa-agent says why it ended"
}

// Advice returns what to do about the few largest groups of problem nodes. It returns nothing if the queried agent's
// own network may be at fault, because viewText covers that case.
func (r Result) Advice() []Advice {
	if r.Status == nil || r.ownFault() != "" || r.unanswered && r.unconfirmed() {
		return nil
	}
	advised := filter(r.Status.Nodes, func(n awa.NodeStatus) bool { return r.adviceOn(n) != "" })
	slices.SortStableFunc(advised, func(a, b awa.NodeStatus) int { // of equal groups, dead nodes come first
		return yesFirst(a.Verdict != awa.Unreachable, b.Verdict != awa.Unreachable)
	})
	groups := largestFirst(groupBy(advised, r.adviceOn))
	return each(groups[:min(few, len(groups))], func(same []awa.NodeStatus) Advice {
		return Advice{namesText(same, maxNames), safe(r.adviceOn(same[0]))}
	})
}

// adviceOn returns what to do about a node, or "". If the node's agent reports awa.NotReached, it runs, and the health
// code says what to do.
func (r Result) adviceOn(n awa.NodeStatus) string {
	if !r.problem(n) || slices.ContainsFunc(r.healthOf(n), func(c condition) bool { return c.Code == awa.NotReached }) {
		return ""
	}
	_, advice := r.diagnose(n)
	return advice
}

// Cause describes a problem that some nodes share. All its texts are sanitized; see plain.
type Cause struct {
	State  State     // Critical only if the nodes are down
	Nodes  string    // "app013-app024"
	Common string    // a label that exactly these nodes have, or ""
	Status string    // "Offline"
	For    string    // "4 min", "52 s to 21 min"
	Since  time.Time // the earliest among the nodes
	Why    string    // "no answer"
	Do     string    // what to do, "" for no advice
}

// Causes returns the causes of the node problems, worst first. It returns none if the queried agent is itself at fault.
func (r Result) Causes() (all []Cause) {
	if r.Status == nil || r.ownFault() != "" {
		return nil
	}
	for _, same := range groupBy(r.Rows(DefaultOrder(), true), Row.words) {
		row := r.joined(same)
		if row.online() {
			row.State = Warning
		}
		all = append(all, Cause{State: row.State, Nodes: row.Name, Common: r.labelOf(row.of), Status: row.Status,
			For: row.Since, Since: slices.MinFunc(row.of, bySince).Since, Why: row.Why,
			Do: safe(r.adviceOn(row.NodeStatus))})
	}
	return all
}

// Title is the answer in a few words: "web5 is offline".
func (r Result) Title() string {
	if r.Status == nil || r.sentence != "" {
		return r.Text()
	}
	if fault := r.ownFault(); fault != "" {
		return withoutAdvice(fault)
	}
	if away := slices.DeleteFunc(r.Rows(DefaultOrder(), true), Row.online); len(away) > 0 {
		return r.awayTitle(away)
	}
	if len(r.findings) > 0 && r.findings[0].state != OK {
		return r.findings[0].text
	}
	switch c := r.Counts; {
	case c.Online < c.All():
		return r.howMany()
	case c.Nodes == 1:
		return nodeName(r.Status.Nodes[0].Node.Name) + " is online"
	case c.Nodes == 2:
		return "Both nodes are online"
	}
	return fmt.Sprintf("All %d nodes are online", r.Counts.Nodes)
}

// awayTitle is the title when the nodes of some rows are not online.
func (r Result) awayTitle(rows []Row) string {
	status := strings.ToLower(rows[0].Status)
	if status == "unreachable" {
		status += " from " + r.asked()
	}
	switch counts, label := tally(rows), r.labelOf(nodesOf(rows)); {
	case len(counts) > 1:
		return fmt.Sprintf("%s of %d nodes", strings.ToLower(strings.Join(counts, ", ")), r.Counts.Nodes)
	case len(rows) == 1:
		return rows[0].Name + " is " + status
	case label != "" && len(groupBy(rows, Row.words)) == 1:
		return fmt.Sprintf("All %d nodes of %s are %s", len(rows), strings.Replace(label, "=", " ", 1), status)
	}
	return fmt.Sprintf("%d of %d nodes are %s", len(rows), r.Counts.Nodes, status)
}
