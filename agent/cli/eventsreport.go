package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/agent/list/backoff"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
)

// periodReport is the output of --availability for a period.
type periodReport struct {
	Agent string      `json:"agent"`
	Since time.Time   `json:"since"`
	Until time.Time   `json:"until"`
	Nodes []reportRow `json:"nodes"`

	status awa.ClusterStatus // of Agent
}

// reportRow is a node in a periodReport.
type reportRow struct {
	events.PeriodUptime
	Percent *float64 `json:"percent"` // nil if no time counts
}

// report prints each node's availability in a period.
func (c *eventsCmd) report(ctx context.Context, std streams, p events.Period) error {
	report, err := c.periodReport(ctx, p)
	if err != nil {
		return err
	}
	if cantStore(report.status) {
		printf(std.err, "Warning: %s can't write to its disk, so its latest events may be missing.\n", report.Agent)
	}
	switch c.Output {
	case "json":
		return printJSON(std.out, report)
	case "csv":
		return report.printCSV(std.out)
	}
	return cmp.Or(report.printTables(std.out), report.printDoubts(std.out))
}

// periodReport computes a report from the agent's events, so it also works with older agents.
func (c *eventsCmd) periodReport(ctx context.Context, p events.Period) (periodReport, error) {
	var status awa.ClusterStatus
	var all []awa.Event
	err := c.read(ctx, func(bounded context.Context, client *api.Client, addr string) (err error) {
		if status, err = client.ClusterStatus(bounded, addr, true); err != nil {
			return err
		}
		if hasJustStarted(status) { // the event that has its downtime is still in memory
			backoff.Wait(ctx, storeDelay)
		}
		all, err = allEvents(ctx, client, addr)
		return err
	})
	if err != nil {
		return periodReport{}, err
	}
	uptimes := p.Uptimes(all, status.Nodes, time.Now())
	if _, unknown := named(uptimes, c.Node, func(u events.PeriodUptime) string { return u.Name }); unknown != "" {
		return periodReport{}, notListed(unknown)
	}
	uptimes = slices.DeleteFunc(uptimes, func(u events.PeriodUptime) bool { return c.lacksLabel(u.ID) })
	report := newPeriodReport(status.Agent, p, uptimes, c.Node)
	report.status = status
	return report, nil
}

// storeDelay is how long an agent may take to store an event.
const storeDelay = 2 * time.Second

// hasJustStarted reports whether the agent that sent a status may not have stored its first events yet.
func hasJustStarted(status awa.ClusterStatus) bool {
	return slices.ContainsFunc(status.Nodes, func(n awa.NodeStatus) bool {
		isOwn := n.Node.Name == status.Agent && n.Self != nil
		return isOwn && time.Duration(n.Self.Time-n.Self.Started)*time.Second <= storeDelay
	})
}

// cantStore reports whether the agent that sent a status has a disk fault, and so keeps new events in memory.
func cantStore(status awa.ClusterStatus) bool {
	return slices.ContainsFunc(status.Health, func(c awa.Condition) bool {
		return c.Agent == status.Agent && (c.Code == awa.DiskFull || c.Code == awa.DiskReadOnly)
	})
}

// allEvents returns all events of one agent, sorted by id. Each page gets callTimeout.
func allEvents(ctx context.Context, client *api.Client, addr string) (all []awa.Event, err error) {
	var q awa.EventQuery
	for {
		bounded, cancel := context.WithTimeout(ctx, callTimeout)
		set, err := client.Events(bounded, addr, q)
		cancel()
		if err != nil || set.Through <= q.After {
			return all, err
		}
		all = append(all, set.Events...)
		q.After = set.Through
	}
}

// newPeriodReport returns the report for the nodes with some names, or for all if there are no names. A name can select
// several nodes, because a new node can take the name of a removed one.
func newPeriodReport(agent string, p events.Period, uptimes []events.PeriodUptime, names []string) periodReport {
	report := periodReport{Agent: agent, Since: p.Since, Until: p.Until, Nodes: []reportRow{}}
	for _, u := range uptimes {
		if !(selection{Name: names}).has(awa.Node{Name: u.Name}) {
			continue
		}
		row := reportRow{PeriodUptime: u}
		if percent, ok := u.Percent(percentDecimals); ok {
			row.Percent = &percent
		}
		report.Nodes = append(report.Nodes, row)
	}
	return report
}

// printTables prints the report for people.
func (r periodReport) printTables(w io.Writer) error {
	period := events.Period{Since: r.Since, Until: r.Until}
	err := printf(w, "%s\n%s, as recorded by %s\n\n", periodText(period), spanText(r.Until.Sub(r.Since)), r.Agent)
	err = cmp.Or(err, table(w, "Name\tOnline\tPlanned\tUnplanned\tNot recorded", r.Nodes, func(n reportRow) []string {
		return []string{n.shownName(), percent(n.Uptime), downtimeText(n.Planned), downtimeText(n.Unplanned),
			downtimeText(n.Unrecorded)}
	}))
	read := func(n reportRow) (string, awa.Uptime) { return n.shownName(), n.Uptime }
	return cmp.Or(err, printEventful(w, r.Nodes, read))
}

// printDoubts says below the tables what the agent doesn't know.
func (r periodReport) printDoubts(w io.Writer) (err error) {
	const namesRoom = 30
	var missed []string
	for _, n := range r.Nodes {
		if n.Missed > time.Minute {
			missed = append(missed, n.Name)
		}
	}
	isOtherAgent := func(n awa.NodeStatus) bool { return n.Node.UID != "" && n.Node.Name != r.Agent }
	if len(missed) > 0 {
		err = printf(w, "\n%s has not recorded all the time of %s.\n", r.Agent, words.Names(missed, namesRoom))
		if slices.ContainsFunc(r.status.Nodes, isOtherAgent) {
			err = cmp.Or(err, printf(w, "For that time, ask another server: run this command there.\n"))
		}
	}
	if diagnosis.PartitionOf(r.status, time.Now()).Exists() {
		err = cmp.Or(err, printf(w, "\n%s may be cut off now, so the outages that still last may not be real.\n", r.Agent))
	}
	return err
}

func (n reportRow) shownName() string {
	if n.Removed {
		return n.Name + " (removed)"
	}
	return n.Name
}

const csvHeader = "name,labels,removed,since,until,percent,online_s,planned_s,unplanned_s,maintenance_s,unrecorded_s," +
	"crashes,kills"

// printCSV prints the report for spreadsheets.
func (r periodReport) printCSV(w io.Writer) error {
	err := printf(w, "%s\n", csvHeader)
	for _, n := range r.Nodes {
		percent := ""
		if n.Percent != nil {
			percent = strconv.FormatFloat(*n.Percent, 'f', -1, 64)
		}
		cells := []string{csvText(n.Name), csvText(labelText(n.Labels)), strconv.FormatBool(n.Removed),
			r.Since.Format(time.RFC3339Nano), r.Until.Format(time.RFC3339Nano), percent}
		for _, d := range []awa.Seconds{n.Online, n.Planned, n.Unplanned, n.Maintenance, n.Unrecorded} {
			seconds, _ := d.MarshalJSON() // it can't fail
			cells = append(cells, string(seconds))
		}
		err = cmp.Or(err, printf(w, "%s,%d,%d\n", strings.Join(cells, ","), n.Crashes, n.Kills))
	}
	return err
}

// notText matches what a spreadsheet may read as a formula, a number, a truth value or a date, even in quotes.
var notText = regexp.MustCompile(`(?i)^([^a-z]|(true|false)$|(` + monthNames + `)[-.]?\d)`)

const monthNames = "jan(uary)?|feb(ruary)?|mar(ch)?|apr(il)?|may|june?|july?|aug(ust)?|sep(t|tember)?|oct(ober)?|" +
	"nov(ember)?|dec(ember)?"

// csvText returns a cell that a spreadsheet keeps as text. It always has quotes, which encoding/csv would leave out,
// because a spreadsheet may also split at semicolons or spaces.
func csvText(s string) string {
	if notText.MatchString(s) {
		s = "'" + s
	}
	return fmt.Sprintf(`"%s"`, strings.ReplaceAll(s, `"`, `""`))
}
