package report

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
)

// Glance is what the table adds for a person who asks about one node, besides all its local checks.
type Glance struct {
	History awa.NodeHistory
	// Err is why there is no History.
	Err error
}

// Check is a local check, formatted for display.
type Check struct {
	awa.CheckResult
	Severity State  // by the check alone, whatever the rules; OK while it is pending
	Status   string // "Critical", "OK" or "Flapping"
}

// Checks returns all local checks of a node, the worst first.
func Checks(n awa.NodeStatus) []Check {
	all := each(n.Checks, func(result awa.CheckResult) Check {
		c := Check{CheckResult: result, Severity: State(result.State.Number())}
		c.Text = words.OneLine(c.Text)
		switch {
		case c.State != awa.CheckOK:
			c.Status = words.Capitalize(words.OneLine(string(c.State)))
		case c.Flapping > 0:
			c.Status = "Flapping"
			c.Severity = Warning
		default:
			c.Status = "OK"
		}
		return c
	})
	slices.SortStableFunc(all, func(a, b Check) int { return worstFirst(a.Severity, b.Severity) })
	return all
}

// glance adds the local checks, the availability and the last outages of the only node. A live view can't scroll, so
// there it counts the lines that don't fit above those in below.
func (t *table) glance(r Result, below []string) {
	parts := table{o: t.o}
	parts.checks(r, r.Status.Nodes[0])
	parts.history(r, *r.Glance)
	parts.addLine("")
	room := max(0, t.o.Lines-len(t.lines)-len(below)-1)
	if t.isLive() && len(parts.lines) > room+1 {
		more := "and " + words.Count(len(parts.lines)-1-room, "more line")
		parts.lines = append(parts.lines[:room], t.paint(bright, more))
	}
	t.lines = append(t.lines, parts.lines...)
}

// checks adds a row for each local check of a node.
func (t *table) checks(r Result, n awa.NodeStatus) {
	t.grid([]string{"Check", "State", "Since", "Output"}, each(Checks(n), func(c Check) gridRow {
		row := gridRow{cells: []string{words.OneLine(c.Name), c.Status, "-", cmp.Or(c.Text, "-")}, painted: 1}
		if c.Since != 0 {
			row.cells[2] = r.ago(time.Unix(c.Since, 0))
		}
		if c.State != awa.CheckPending {
			row.color = stateColor(c.Severity)
		}
		return row
	}))
}

// history adds a node's availability and its last outages.
func (t *table) history(r Result, g Glance) {
	t.addLine("")
	h := g.History
	switch {
	case g.Err != nil:
		t.addSentence("", "No history from "+r.queriedAgent()+": "+words.Shorten(words.OneLine(g.Err.Error()), maxOnlyWhy))
		return
	case h.Begins.IsZero():
		t.addSentence("", "No history yet")
		return
	}
	age := min(r.sweptAt().Sub(h.Begins), awa.HistorySpans[len(awa.HistorySpans)-1])
	shares := each(Availabilities(h.Uptimes, age, h.Name == r.Status.Agent), func(a Availability) string {
		return strings.ReplaceAll(a.Period+" "+a.Percent, " ", words.NoBreak)
	})
	whose := SeenBy(r.queriedAgent(), Unwatched(h.Uptimes[len(h.Uptimes)-1], age))
	whose = strings.Replace(whose, " ", words.NoBreak, 3) // up to the agent's name
	t.addSentence("", "Availability: "+cmp.Or(strings.Join(shares, " · "), "shown after the first hour")+", "+whose)
	if len(h.Outages) == 0 {
		t.addSentence("", "No outage since "+diagnosis.Clock(r.sweptAt().Add(-age), r.at))
	}
	t.grid([]string{"Outage", "Lasted", "Type", "Cause"}, each(h.Outages, r.outageRow))
	if h.Earlier > 0 {
		all := words.Advice{On: r.queriedAgent(), Do: "list all with `" + EventsCommand(nodeName(h.Name)) + "`"}
		t.addSentence("", words.More(h.Earlier)+". "+t.adviceText(r, all))
	}
}

// EventsCommand returns the command that lists all recorded events of a node.
func EventsCommand(node string) string { return "awa-agent events --node " + node }

func (r Result) outageRow(o awa.Outage) gridRow {
	lasted := words.Lasted(time.Duration(o.Lasted))
	if o.Ongoing {
		lasted += " so far"
	}
	began := o.From.In(r.at.Location()).Format("2 Jan 15:04")
	kind := words.Capitalize(words.OneLine(string(o.Kind)))
	row := gridRow{cells: []string{began, lasted, kind, words.OneLine(o.Text())}, painted: 2}
	if o.Kind == awa.OutageUnplanned {
		row.color = red
	}
	return row
}

// gridRow is a row of a small table. The cell with the index painted has a color.
type gridRow struct {
	cells   []string
	painted int
	color   string
}

// grid adds an empty line and a small table, unless that has no rows.
func (t *table) grid(head []string, rows []gridRow) {
	if len(rows) == 0 {
		return
	}
	cells := each(rows, func(row gridRow) []string { return row.cells })
	fitted := words.NewTable(t.o.Width, slices.Insert(cells, 0, head))
	t.addLine("")
	for _, line := range fitted.Lines(head) {
		t.addLine(t.paint(bright, line))
	}
	for _, row := range rows {
		paint := func(column int, text string) string {
			if column == row.painted {
				return t.paint(row.color, text)
			}
			return text
		}
		for _, line := range fitted.PaintedLines(row.cells, paint) {
			t.addLine(line)
		}
	}
}
