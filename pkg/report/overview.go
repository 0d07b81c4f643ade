package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// Advice is what to do about nodes that are not online for the same reason.
type Advice struct {
	Nodes string // "web5-web8"
	Text  string // "On web5-web8, run systemctl start awa-agent"
}

// Advice returns what to do about the nodes that are not online, worst first. Result.Findings has all advice.
func (r Result) Advice() []Advice {
	return each(filter(r.findings, finding.isAbsence), func(f finding) Advice {
		return Advice{safe(f.Names()), safe(f.Advice().String())}
	})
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

// Causes returns the causes of the node problems, worst first. Result.Findings has all problems.
func (r Result) Causes() (all []Cause) {
	for _, same := range groupBy(r.Rows(DefaultOrder(), true), Row.key) {
		row := r.mergeRows(same)
		cause := Cause{State: row.State, Nodes: row.Name, Status: row.Status, For: row.Since,
			Since: slices.MinFunc(row.nodes, bySince).Since, Why: row.Why}
		nodes := each(row.nodes, func(n awa.NodeStatus) awa.Node { return n.Node })
		cause.Common = safe(diagnosis.CommonLabel(nodes, r.wholeList()))
		if row.online() {
			cause.State = Warning
		} else {
			absences := each(nodes, func(n awa.Node) diagnosis.Finding { return *r.absences[keyOf(n)] })
			cause.Do = safe(diagnosis.Group(absences, nil)[0].Advice().String())
		}
		all = append(all, cause)
	}
	return all
}

// Title is the answer in a few words: "web5 is offline".
func (r Result) Title() string {
	if r.Status == nil || r.sentence != "" {
		return r.Text()
	}
	if len(r.findings) > 0 && r.findings[0].state != OK {
		worst := r.findings[0]
		if absent := r.countProblems() - r.countExcusedStops(); worst.isAbsence() && len(worst.Nodes) < absent {
			return r.absenceTitle(absent)
		}
		return safe(worst.headline())
	}
	c := r.Counts
	switch {
	case c.Online < c.All():
		return r.onlineText()
	case c.Nodes == 1:
		return nodeName(r.Status.Nodes[0].Node.Name) + " is online"
	case c.Nodes == 2:
		return "Both nodes are online"
	}
	return fmt.Sprintf("All %d nodes are online", r.Counts.Nodes)
}

// absenceTitle is the title when nodes are not online for several reasons. absent is their number.
func (r Result) absenceTitle(absent int) string {
	unjudged := "not asked"
	if slices.ContainsFunc(r.Status.Nodes, awa.NodeStatus.NotChecked) {
		unjudged = "not checked"
	}
	var counts []string
	for _, c := range []struct {
		nodes  int
		status string
	}{
		{r.Counts.Offline, "offline"},
		{r.Counts.Mismatch, "not answering as expected"},
		{r.Counts.Unjudged, unjudged},
		{r.Counts.Unreachable, "unreachable"},
		{r.Counts.Stopped - r.countExcusedStops(), "stopped"},
	} {
		if c.nodes == absent {
			return fmt.Sprintf("%d of %d nodes are %s", c.nodes, r.Counts.Nodes, c.status)
		}
		if c.nodes > 0 {
			counts = append(counts, fmt.Sprintf("%d %s", c.nodes, c.status))
		}
	}
	return fmt.Sprintf("%s of %d nodes", strings.Join(counts, ", "), r.Counts.Nodes)
}
