package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// eventsCmd is awa-agent events.
type eventsCmd struct {
	askFlags
	Output       string   `short:"o" enum:"table,json,csv" default:"table" help:"${help_events_output}"`
	Node         []string `placeholder:"NAME" sep:"none" complete:"node" help:"${help_event_node}"`
	Label        []string `placeholder:"K=V" sep:"none" help:"Show only the nodes with this label; can be repeated."`
	Since        string   `placeholder:"TIME" help:"${help_since}"`
	Until        string   `placeholder:"TIME" help:"${help_events_until}"`
	Follow       bool     `short:"f" help:"Keep showing new events until interrupted."`
	Availability bool     `help:"${help_availability}"`

	labeled map[uint64]bool // the ids of the nodes with Label
}

// Run prints the events, or the availability.
func (c *eventsCmd) Run(ctx context.Context, std streams) error {
	period, err := c.period(time.Now().Truncate(time.Second))
	if err := cmp.Or(err, c.check()); err != nil {
		return usageError{err}
	}
	if err := c.findLabeled(ctx); err != nil {
		return err
	}
	switch {
	case !c.Availability:
		return c.events(ctx, std, period)
	case c.Since == "" && c.Until == "" && c.Output != "csv":
		return c.availability(ctx, std, period)
	}
	return c.report(ctx, std, period)
}

// check returns an error for an invalid name, and for flags that don't go together.
func (c *eventsCmd) check() error {
	for _, name := range c.Node {
		if err := awa.CheckName(name); err != nil {
			return fmt.Errorf("--node: %w", err)
		}
	}
	if c.Follow && (c.Availability || c.Until != "") {
		return errors.New("--follow has no end: leave out --availability and --until")
	}
	if c.Output == "csv" && !c.Availability {
		return errors.New("-o csv needs --availability")
	}
	if len(c.Label) > 0 {
		return selection{Name: c.Node, Label: c.Label}.check()
	}
	return nil
}

// findLabeled sets c.labeled. A misspelled label is an error, so that it doesn't look like a customer without outages.
func (c *eventsCmd) findLabeled(ctx context.Context) error {
	if len(c.Label) == 0 {
		return nil
	}
	list, err := c.nodes(ctx, awa.RoleCheck)
	if err != nil {
		return err
	}
	c.labeled = map[uint64]bool{}
	for _, n := range list {
		if (selection{Label: c.Label}).has(n) {
			c.labeled[n.ID] = true
		}
	}
	if len(c.labeled) == 0 {
		return fmt.Errorf("no node has the label %s: awa-agent node list shows the labels", strings.Join(c.Label, " "))
	}
	return nil
}

func (c *eventsCmd) lacksLabel(nodeID uint64) bool { return len(c.Label) > 0 && !c.labeled[nodeID] }

// events prints events, oldest first, and with --follow waits for new ones. It sorts them because an agent stores them
// in the order in which it learned of them.
func (c *eventsCmd) events(ctx context.Context, std streams, p events.Period) error {
	q := awa.EventQuery{Nodes: c.Node, Since: p.Since}
	isUnwanted := func(e awa.Event) bool { return c.lacksLabel(e.NodeID) || (c.Until != "" && !e.At.Before(p.Until)) }
	var found []awa.Event // not printed yet
	fetch := func(ctx context.Context, client *api.Client, addr string) (awa.EventSet, error) {
		return client.Events(ctx, addr, q)
	}
	isEmpty := true
	var rows eventTable
	err := poll(ctx, c.askFlags, std, c.Follow, fetch, func(set awa.EventSet) (more bool, err error) {
		found = append(found, slices.DeleteFunc(set.Events, isUnwanted)...)
		if set.Through > q.After {
			q.After = set.Through
			return true, nil
		}
		slices.SortStableFunc(found, func(a, b awa.Event) int { return a.At.Compare(b.At) })
		if c.Output == "json" {
			for _, e := range found {
				err = cmp.Or(err, printJSONLine(std.out, e))
			}
		} else {
			if c.Until != "" { // with --since alone, scripts expect the header in the first line
				err = printf(std.out, "%s\n\n", periodText(p))
			}
			err = cmp.Or(err, rows.print(std.out, found))
		}
		isEmpty = len(found) == 0
		found = nil
		return false, err
	})
	if err != nil || !isEmpty || c.Follow || len(c.Node) == 0 {
		return err
	}
	// A misspelled name must not look like a node without events.
	list, err := c.nodes(ctx, awa.RoleCheck)
	if err != nil {
		return err
	}
	if _, unknown := named(list, c.Node, func(n awa.Node) string { return n.Name }); unknown != "" {
		return notListed(unknown)
	}
	return nil
}

// eventRow is the format of a table row: time, node, event, duration, reason.
const eventRow = "%-19s  %-*s  %-17s  %-11s  %s\n"

// minNodeColumn is the least width of the column Node.
const minNodeColumn = 15

// eventTable prints events as they arrive.
type eventTable struct {
	nodeColumn int // its width; 0 before the header
}

// print writes events. The header comes first, and again if a longer name moves the columns.
func (t *eventTable) print(w io.Writer, events []awa.Event) (err error) {
	width := minNodeColumn
	for _, e := range events {
		width = max(width, len(e.Node))
	}
	if width > t.nodeColumn {
		t.nodeColumn = width
		err = printf(w, eventRow, "When", width, "Node", "Event", "After", "Why")
	}
	for _, e := range events {
		err = cmp.Or(err, t.printRow(w, e))
	}
	return err
}

// printRow writes one event.
func (t *eventTable) printRow(w io.Writer, e awa.Event) error {
	what := strings.ReplaceAll(string(e.Kind), "_", " ")
	if e.Added {
		what = "added"
	}
	why := e.Explanation()
	if state := e.CheckState(); state != "" {
		why = strings.TrimSuffix(string(state)+": "+why, ": ")
	}
	if e.Code != "" {
		why = strings.TrimSuffix(string(e.Code)+": "+why, ": ")
	}
	lasted := e.Lasted
	isRestart := e.Kind == awa.EventRestarted || e.Kind == awa.EventRebooted
	lastedOnline := isRestart && e.Before == awa.Online
	if e.Away > 0 || lastedOnline { // the uptime would be taken for the downtime
		lasted = e.Away
	}
	if e.By == awa.ByReturn {
		why = strings.TrimSpace(why + " (the node is back)")
	} else if e.By != "" {
		why = strings.TrimSpace(why + " (by " + e.By + ")")
	}
	when := e.At.Local().Format(time.DateTime)
	line := fmt.Sprintf(eventRow, when, t.nodeColumn, e.Node, what, spanText(time.Duration(lasted)), why)
	return printf(w, "%s\n", strings.TrimRight(line, " \n"))
}

// spanText formats d for a table: "2 d 3 h", "4 min 12 s", "3.5 s". It returns "" if d is unknown (0).
func spanText(d time.Duration) string {
	const step = 100 * time.Millisecond
	switch {
	case d <= 0:
		return ""
	case d < 10*time.Second:
		return words.Duration(max(step, d.Round(step)))
	}
	return words.Duration(d.Truncate(time.Second))
}

// availabilityJSON is a node in --availability -o json.
type availabilityJSON struct {
	ID     uint64                `json:"id"`
	Name   string                `json:"name"`
	Shares map[string]awa.Uptime `json:"shares"` // by span
}

// availability prints the share of time that each node was online.
func (c *eventsCmd) availability(ctx context.Context, std streams, month events.Period) error {
	var agent string
	var all []awa.NodeUptime
	err := c.read(ctx, func(ctx context.Context, client *api.Client, addr string) (err error) {
		agent, all, err = client.Availability(ctx, addr)
		return err
	})
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(n awa.NodeUptime) bool { return c.lacksLabel(n.ID) })
	all, unknown := named(all, c.Node, func(n awa.NodeUptime) string { return n.Name })
	if unknown != "" {
		return notListed(unknown)
	}
	if c.Output == "json" {
		nodes := make([]availabilityJSON, len(all))
		for i, n := range all {
			nodes[i] = availabilityJSON{n.ID, n.Name, map[string]awa.Uptime{}}
			for j, span := range availabilitySpans {
				nodes[i].Shares[span] = n.Shares[j]
			}
		}
		return printJSON(std.out, map[string]any{"agent": agent, "nodes": nodes})
	}
	report, err := c.periodReport(ctx, month)
	if err != nil {
		return err
	}
	return cmp.Or(printAvailability(std.out, all), report.printDoubts(std.out))
}

// availabilitySpans are the names of awa.UptimeSpans.
var availabilitySpans = [len(awa.UptimeSpans)]string{"24h", "7d", "30d"}

// printAvailability prints the availability in awa.UptimeSpans.
func printAvailability(w io.Writer, all []awa.NodeUptime) error {
	const month = len(awa.UptimeSpans) - 1
	header := "Name\t" + strings.Join(availabilitySpans[:], "\t") + "\tSeen\tPlanned\tUnplanned"
	err := table(w, header, all, func(n awa.NodeUptime) []string {
		cells := []string{n.Name}
		for _, share := range n.Shares {
			cells = append(cells, percent(share))
		}
		u := n.Shares[month]
		return append(cells, seenText(u.Watched), downtimeText(u.Planned), downtimeText(u.Unplanned))
	})
	read := func(n awa.NodeUptime) (string, awa.Uptime) { return n.Name, n.Shares[month] }
	return cmp.Or(err, printEventful(w, all, read))
}

// printEventful prints a table of the nodes that had a maintenance, a crash or a killed agent, if there are any. These
// columns would not fit into the first table at 80 columns.
func printEventful[Node any](w io.Writer, all []Node, read func(Node) (name string, u awa.Uptime)) error {
	var rows [][]string
	for _, n := range all {
		if name, u := read(n); u.Maintenance > 0 || u.Crashes > 0 || u.Kills > 0 {
			rows = append(rows, []string{name, downtimeText(u.Maintenance), countText(u.Crashes), countText(u.Kills)})
		}
	}
	if len(rows) == 0 {
		return nil
	}
	if err := printf(w, "\n"); err != nil {
		return err
	}
	return table(w, "Name\tMaintenance\tCrashes\tAgent killed", rows, slices.Clone)
}

// percentDecimals is the precision of an availability.
const percentDecimals = 3

// percent formats s as a percentage, rounded down.
func percent(s awa.Uptime) string {
	p, ok := s.Percent(percentDecimals)
	if !ok {
		return "-"
	}
	return strconv.FormatFloat(p, 'f', percentDecimals, 64) + " %"
}

// seenText formats the time for which a node was watched. It has one unit, to keep the table within 80 columns.
func seenText(d awa.Seconds) string {
	if d <= 0 {
		return "-"
	}
	return awa.Ago(time.Duration(d))
}

// downtimeText formats a downtime. It returns "-" for 0, which a released agent sends for any downtime.
func downtimeText(d awa.Seconds) string { return cmp.Or(spanText(time.Duration(d)), "-") }

// countText is like downtimeText for a count.
func countText(n int) string {
	if n == 0 {
		return "-"
	}
	return strconv.Itoa(n)
}
