//go:build !race

package cli

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// hostingStory is what simulated agents have recorded of a website, and when that really happened. It serves their reports
// to the command, which can't call into the simulation's clock.
type hostingStory struct {
	recordedAgent
	began, handover, ended time.Time
	// The website is acme's at first, and baker's from the handover on.
	failing, acmeOutage, powerCut, bakerOutage truePeriod
	reports                                    map[[2]int64]awa.Availability // by their start and end
}

type truePeriod struct{ from, to time.Time }

func playHostingStory(t *testing.T) *hostingStory {
	s := &hostingStory{reports: map[[2]int64]awa.Availability{}}
	sim.Run(t, sim.Options{Agents: 3, Websites: 1, Records: true}, func(w *sim.World) {
		last := func(d time.Duration) truePeriod {
			w.Advance(d)
			return truePeriod{time.Now().Add(-d), time.Now()}
		}
		reply := func(r sim.Reply, d time.Duration) truePeriod {
			w.SetReply(r, "w1")
			p := last(d)
			w.SetReply(sim.Replies200, "w1")
			w.Advance(15 * time.Minute)
			return p
		}
		edit := func(action awa.Action, name, customer string) {
			w.Rename("w1", name)
			w.Label("customer", customer, "w1")
			data := fmt.Sprintf(`{"id":4,"name":%q,"host":"a","port":1,"labels":{"customer":%q},"at":%q}`, name, customer,
				time.Now().Format(time.RFC3339))
			s.changes = append(s.changes, awa.Change{ID: uint64(len(s.changes) + 1), Action: action, Data: data})
		}
		edit(awa.Create, "shop", "acme")
		w.Begin()
		s.began = last(3 * time.Minute).to.Truncate(time.Second)
		w.Advance(3 * time.Minute)
		s.failing = reply(sim.RepliesMixed, 12*time.Minute)
		edit(awa.Update, "store", "acme")
		s.acmeOutage = reply(sim.Replies503, 8*time.Minute)
		s.handover = time.Now().Truncate(time.Second)
		edit(awa.Update, "bakery", "baker")
		w.Advance(5 * time.Minute)
		w.PowerOff("n1", "n2", "n3")
		s.powerCut = last(20 * time.Minute)
		w.PowerOn("n1", "n2", "n3")
		w.Advance(5 * time.Minute)
		s.bakerOutage = reply(sim.Replies503, 4*time.Minute)
		s.ended = time.Now().Truncate(time.Second)

		s.status = awa.ClusterStatus{Agent: "n1", Cluster: "c", Nodes: []awa.NodeStatus{{Verdict: awa.Online,
			Node: awa.Node{ID: 4, Name: "bakery", Host: "a", Port: 1, Labels: map[string]string{"customer": "baker"}}}}}
		for _, p := range []truePeriod{{s.began, s.ended}, {s.began, s.handover}, {s.handover, s.ended}} {
			q := awa.AvailabilityQuery{Since: []time.Time{p.from}, Until: p.to, Outages: true}
			s.reports[[2]int64{p.from.Unix(), p.to.Unix()}] = w.Report("n1", q)
		}
	})
	return s
}

func (s *hostingStory) Combined(q awa.AvailabilityQuery) (awa.Availability, error) {
	report, ok := s.reports[[2]int64{q.Since[0].Unix(), q.Until.Unix()}]
	if !ok {
		return report, fmt.Errorf("the story has no report for %v", q)
	}
	return report, nil
}

func (s *hostingStory) Record(context.Context, uint64, awa.RecordQuery) (awa.Record, error) {
	return awa.Record{}, errors.ErrUnsupported
}

// storyRow is a row of --outages: its kind, and its time.
type storyRow struct {
	kind string
	truePeriod
}

// requestEvery is how far a record may be from the truth: a website is requested, and an agent notes that it runs, once a
// minute.
const requestEvery = time.Minute

func TestEvents_reportsTheTrueTimesInEachFormat(t *testing.T) {
	s := playHostingStory(t)
	addr := testaid.Serve(t, server.NewServer(server.Config{Agent: s, Records: s, Log: slog.New(slog.DiscardHandler)}))
	acme := []storyRow{{"some_requests_failed", s.failing}, {"outage", s.acmeOutage}}
	baker := []storyRow{{"not_recorded", s.powerCut}, {"outage", s.bakerOutage}}
	for name, c := range map[string]struct {
		flags   string
		until   time.Time
		node    string
		want    []storyRow
		leftOut time.Duration // because it is another customer's
		warning string
	}{
		"all":              {flags: "--node bakery", until: s.ended, node: "bakery", want: slices.Concat(acme, baker)},
		"the former owner": {flags: "--label customer=acme", until: s.handover, node: "store", want: acme},
		"the new owner": {flags: "--label customer=baker", until: s.ended, node: "bakery", want: baker,
			leftOut: s.handover.Sub(s.began), warning: "bakery is left out before " + s.handover.Local().Format(time.RFC3339)},
	} {
		t.Run(name, func(t *testing.T) {
			period := recordedDay{flags: slices.Concat([]string{"events", "--agent", addr, "--since", s.began.Format(time.RFC3339),
				"--until", c.until.Format(time.RFC3339)}, strings.Fields(c.flags))}
			output := func(flags ...string) string {
				var out, errs strings.Builder
				code := run(t.Context(), slices.Concat(period.flags, flags), nil, &out, &errs)
				if code != 0 || !strings.Contains(errs.String(), c.warning) || !strings.Contains(out.String(), c.node) {
					t.Fatalf("%s: exit code %d, want %s and the warning %q:\n%s%s", flags, code, c.node, c.warning, &out, &errs)
				}
				if c.node != "bakery" && strings.Contains(out.String(), "baker") {
					t.Errorf("%s names the next owner:\n%s", flags, &out)
				}
				return out.String()
			}
			rows := rowsOfJSON(t, output("--outages", "-o", "json"))
			isTrue := func(got, want storyRow) bool {
				return got.kind == want.kind && got.from.Sub(want.from).Abs() <= requestEvery &&
					got.to.Sub(want.to).Abs() <= requestEvery
			}
			if !slices.EqualFunc(rows, c.want, isTrue) {
				t.Fatalf("the JSON has %v, want %v", rows, c.want)
			}
			checkListOfOutages(t, rows, output("--outages"), output("--outages", "-o", "csv"))

			sums := map[string]time.Duration{"not_recorded": c.leftOut}
			for _, row := range rows {
				sums[row.kind] += row.to.Sub(row.from)
			}
			checkSums(t, sums, output("--availability"), output("--availability", "-o", "csv"),
				output("--availability", "-o", "json"))
		})
	}

	day := recordedDay{flags: []string{"events", "--agent", addr, "--since", s.began.Format(time.RFC3339),
		"--until", s.ended.Format(time.RFC3339)}}
	out, errs := day.run(t, 0, "--outages -o csv --label customer=acme")
	if out != outagesCSVHeader+"\n" || !strings.Contains(errs, "--until "+s.handover.Local().Format(time.RFC3339)) {
		t.Errorf("the former owner gets\n%s%swant no row, and the flag for its time", out, errs)
	}
}

// rowsOfJSON returns the outages and the remarks, the oldest first.
func rowsOfJSON(t *testing.T, text string) (rows []storyRow) {
	var report struct {
		Outages []awa.Downtime
		Remarks []awa.Remark
	}
	testaid.NoError(t, json.Unmarshal([]byte(text), &report))
	for _, d := range report.Outages {
		rows = append(rows, storyRow{"outage", truePeriod{d.Start, d.Start.Add(time.Duration(d.Length))}})
	}
	for _, r := range report.Remarks {
		rows = append(rows, storyRow{string(r.Kind), truePeriod{r.Start, r.End}})
	}
	slices.SortFunc(rows, func(a, b storyRow) int { return a.from.Compare(b.from) })
	return rows
}

// readCSV returns each row's cells by their column.
func readCSV(t *testing.T, text string) (rows []map[string]string) {
	lines, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	testaid.NoError(t, err)
	for _, line := range lines[1:] {
		row := map[string]string{}
		for i, column := range lines[0] {
			row[column] = line[i]
		}
		rows = append(rows, row)
	}
	return rows
}

// isSeconds reports whether a figure is a duration, apart from rounding.
func isSeconds(figure any, d time.Duration) bool {
	got, err := time.ParseDuration(fmt.Sprint(figure, "s"))
	return err == nil && (got-d).Abs() < 10*time.Millisecond
}

// checkListOfOutages checks that the table and the CSV of --outages have some rows, and that only outages have a length.
func checkListOfOutages(t *testing.T, rows []storyRow, table, csvText string) {
	cells := readCSV(t, csvText)
	if len(cells) != len(rows) {
		t.Fatalf("want %v:\n%s", rows, csvText)
	}
	for i, row := range rows {
		length, planned := row.to.Sub(row.from), "false"
		line := row.from.Format(time.DateTime) + " .* " + words.LastedExactly(length) + " +no "
		if row.kind != "outage" {
			line = row.from.Format(time.DateTime) + " .* - +- .* for " + words.LastedExactly(length)
			length, planned = 0, ""
		}
		got := cells[i]
		if got["kind"] != row.kind || got["start"] != row.from.Format(time.RFC3339) || !isSeconds(got["length_s"], length) ||
			got["planned"] != planned {
			t.Errorf("the CSV has %v, want %v", got, row)
		}
		if !regexp.MustCompile(line).MatchString(table) {
			t.Errorf("the table lacks %s:\n%s", line, table)
		}
	}
}

// checkSums checks that each format of --availability has the time of each kind of row.
func checkSums(t *testing.T, sums map[string]time.Duration, table, csvText, jsonText string) {
	var report struct{ Nodes []map[string]any }
	testaid.NoError(t, json.Unmarshal([]byte(jsonText), &report))
	cells := readCSV(t, csvText)[0]
	keys := map[string]string{"outage": "unplanned_s", "not_recorded": "unrecorded_s", "some_requests_failed": "failing_s"}
	for kind, key := range keys {
		want := sums[kind]
		isInJSON := isSeconds(report.Nodes[0][key], want) || (want == 0 && report.Nodes[0][key] == nil)
		if !isInJSON || !isSeconds(cells[key], want) || !strings.Contains(table, "  "+words.LastedExactly(want)) {
			t.Errorf("want %v as %s:\n%s%s%s", want, key, table, csvText, jsonText)
		}
	}
}
