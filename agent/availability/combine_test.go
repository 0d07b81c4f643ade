package availability_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/availability"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

var (
	start = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	query = awa.AvailabilityQuery{Since: []time.Time{start}, Until: start.Add(time.Hour)}
)

// recordOf returns an agent's record. Each text is about the next node, and has a character for each minute.
func recordOf(agent uint64, texts ...string) awa.Record {
	steps := map[rune]awa.RecordStep{
		' ': {}, '.': {State: awa.RecordedUp}, 'p': {State: awa.RecordedPlanned}, 'x': {State: awa.RecordedUnplanned},
		'm': {State: awa.RecordedMaintenance}, '?': {State: awa.RecordedUnmeasured}, 'c': {State: awa.RecordedCutOff},
		'f': {State: awa.RecordedFlapping, Down: 0.5}, 'F': {State: awa.RecordedFlapping, Down: 0.75},
		'5': {State: awa.RecordedUnplanned, Why: "503"}, 'n': {State: awa.RecordedUnplanned, Why: "no answer"},
		'l': {State: awa.RecordedUnplanned, Why: "no answer", OwnLine: true}, 'r': {State: awa.RecordedPlanned, Why: "reboot"},
		',': {State: awa.RecordedUp, Failing: true}, 'C': {State: awa.RecordedCutOff, HadLine: true},
	}
	record := awa.Record{AgentID: agent}
	for i, text := range texts {
		n := awa.NodeRecord{ID: uint64(i + 1), Name: "n"}
		for minute, c := range text + " " {
			step := steps[c]
			step.At = start.Add(time.Duration(minute) * time.Minute).UnixNano()
			n.Steps = append(n.Steps, step)
		}
		record.Nodes = append(record.Nodes, n)
	}
	return record
}

func TestRecords_Availability(t *testing.T) {
	type minutes struct{ online, planned, unplanned, maintenance float64 }
	for name, c := range map[string]struct {
		records [][]string // of the agents from 1 on, each about the nodes from 1 on
		want    minutes    // of node 1
	}{
		"each saw a part":           {[][]string{{"...."}, {".x  "}, {"  x."}}, minutes{2, 0, 2, 0}},
		"only its own agent saw it": {[][]string{{".xc."}, {"    "}}, minutes{2, 0, 1, 0}},
		"one heard the goodbye":     {[][]string{{". ."}, {".p.", "...", "..."}, {".x.", "...", "..."}}, minutes{2, 1, 0, 0}},
		"one was behind a cut":      {[][]string{{"ccc"}, {"...", "...", ".x."}, {".x.", ".x.", "..."}}, minutes{3, 0, 0, 0}},
		"it had a line":             {[][]string{{".CC."}, {".x ."}, {".x ."}}, minutes{4, 0, 0, 0}},
		"it had no line":            {[][]string{{".cc."}, {".x ."}, {".x ."}}, minutes{2, 0, 1, 0}},
		"one has a late clock": {[][]string{{". .."}, {"..x.", "....", "...."}, {".x..", "....", "...."}},
			minutes{3, 0, 1, 0}},
		"a device between two clocks": {[][]string{nil, {"..x..", ".....", "....."}, {".x.xx", ".....", "....."}},
			minutes{2, 0, 3, 0}},
		"one doesn't know that it was off too": {[][]string{{". ."}, {"...", "...", "..."}, {".x.", ".x.", "..."}},
			minutes{2, 0, 1, 0}},
		"the oldest total of flapping": {[][]string{{"...."}, {"ffff"}, {"FFFF"}}, minutes{2, 0, 2, 0}},
		"flapping is never up": {[][]string{{"...."}, {"ff??", "....", "...."}, {"....", "....", "...."}},
			minutes{1, 0, 1, 0}},
		"two only heard of a crash": {[][]string{{".x."}, {".x.", ".x.", ".x.", ". ."}, {".x.", ".x.", ".x.", ". ."},
			{"...", "...", "...", "..."}}, minutes{3, 0, 0, 0}},
		"one missed a maintenance's end": {[][]string{{"m. "}, {"mmm", "   ", "   "}, {"m.x", "   ", "..."}},
			minutes{1, 0, 1, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			var records availability.Records
			for i, texts := range slices.Backward(c.records) {
				records.Add(recordOf(uint64(i+1), texts...))
			}
			u := records.Availability([]awa.Node{{ID: 1}}, query)[0].Uptimes[0]
			in := func(d awa.Seconds) float64 { return time.Duration(d).Minutes() }
			if got := (minutes{in(u.Online), in(u.Planned), in(u.Unplanned), in(u.Maintenance)}); got != c.want {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
		})
	}
}

// An office loses its uplink, and its agents miss a website some seconds before they miss the cloud's agent.
func TestRecords_cutIsNoticedLate(t *testing.T) {
	const cloud = 2 // the index of its node
	for _, late := range []time.Duration{0, 3 * time.Second, 25 * time.Second} {
		var records availability.Records
		records.Add(recordOf(3, "......", "......", ".CCC..", ".   ..", ".   ..", ".   .."))
		for i, agent := range []uint64{4, 5, 6} {
			record := recordOf(agent, ".xxx..", "......", ".xxx..", "......", "......", "......")
			record.Nodes[0].Steps[1].At += int64(time.Duration(i) * time.Second)
			record.Nodes[cloud].Steps[1].At += int64(late)
			for n := range record.Nodes { // a record has a step only where the state changes
				isSame := func(a, b awa.RecordStep) bool { return a.State == b.State }
				record.Nodes[n].Steps = slices.CompactFunc(record.Nodes[n].Steps, isSame)
			}
			records.Add(record)
		}
		got := time.Duration(records.Availability([]awa.Node{{ID: 1}}, query)[0].Uptimes[0].Unplanned)
		if want := max(0, late-15*time.Second); got > want {
			t.Errorf("%v late: the website has %v of downtime, want at most %v", late, got, want)
		}
	}
}

func TestRecords_cutOff(t *testing.T) {
	const up, away = "...", ". ."
	island, rest := []string{up, up, away, away, away}, []string{away, away, up, up, up}
	for name, c := range map[string]struct {
		records [][]string // of the first of five agents
		closed  string     // the accepted paths of the agents 1 and 2
		want    string     // each node's minutes
	}{
		"an island":           {records: [][]string{island, island, rest, rest, rest}, want: "11000"},
		"few records":         {records: [][]string{island, island, rest}, want: "11000"},
		"accepted paths":      {records: [][]string{island, island, rest}, closed: "[3,4,5]", want: "00000"},
		"some accepted paths": {records: [][]string{island, island, rest}, closed: "[4,5]", want: "11000"},
		"the others were off": {records: [][]string{island, island, {away, away, away, away, away}}, want: "00000"},
		"one reaches both":    {records: [][]string{island, island, {up, up, up, up, up}, rest}, want: "00000"},
		"two halves": {records: [][]string{island, island, {away, away, up, up, away}, {away, away, up, up, away}},
			want: "11110"},
	} {
		t.Run(name, func(t *testing.T) {
			var records availability.Records
			for i, texts := range c.records {
				records.Add(recordOf(uint64(i+1), texts...))
			}
			listed := agentsOf(5)
			for i := range 2 {
				listed[i].Extra = map[string]json.RawMessage{awa.KeyClosedPaths: []byte(cmp.Or(c.closed, "[]"))}
			}
			got := ""
			for _, n := range records.Availability(listed, query) {
				got += fmt.Sprint(time.Duration(n.Uptimes[0].CutOff).Minutes())
			}
			if got != c.want {
				t.Errorf("the nodes were cut off for %s minutes, want %s", got, c.want)
			}
		})
	}
}

// agentsOf returns agents that are named by letters.
func agentsOf(count int) (nodes []awa.Node) {
	for i := range count {
		name := string(rune('a' + i))
		nodes = append(nodes, awa.Node{ID: uint64(i + 1), Name: name, UID: name})
	}
	return nodes
}

// collectorOf returns a Collector for agents that were always up. fetching sees each request, and returns why the record
// is missing.
func collectorOf(agents int, fetching func(ctx context.Context, agent string) (missing string)) *availability.Collector {
	nodes := agentsOf(agents)
	fetch := func(ctx context.Context, agent awa.Node, _ awa.RecordQuery) awa.Record {
		record := recordOf(agent.ID, slices.Repeat([]string{"..."}, agents)...)
		record.Missing = fetching(ctx, agent.Name)
		return record
	}
	return &availability.Collector{UID: "k", Timeout: time.Second, Nodes: func() []awa.Node { return nodes },
		Fetcher: func() availability.Fetch { return fetch }}
}

func TestCollector_namesItsRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		collector := collectorOf(12, func(ctx context.Context, agent string) string {
			switch agent {
			case "a", "b":
				<-ctx.Done()
				return awa.RowNoAnswer
			case "c":
				return awa.RecordUnreadable
			}
			return ""
		})
		began := time.Now()
		report, err := collector.Availability(query)
		got := strings.Join(slices.Concat(report.Records, []string{"|"}, report.Unanswered, []string{"|"}, report.Unreadable), "")
		if want := "defghij|ab|c"; err != nil || got != want || time.Since(began) != collector.Timeout {
			t.Errorf("got %s (%v) after %v, want %s after one timeout", got, err, time.Since(began), want)
		}
	})
}

// From the seventh on, the agents give their short records, and then stall. Other callers wait meanwhile.
func TestCollector_endsBeforeItsClients(t *testing.T) {
	for name, stall := range map[string]func(ctx context.Context){
		"until the timeout": func(ctx context.Context) { <-ctx.Done() },
		"beyond it":         func(context.Context) { <-time.After(2 * api.MaxTime) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				collector := collectorOf(12, func(ctx context.Context, agent string) string {
					if end, _ := ctx.Deadline(); time.Until(end) > time.Second && agent >= "g" {
						stall(ctx)
						return awa.RowNoAnswer
					}
					return ""
				})
				began := time.Now()
				var callers sync.WaitGroup
				for range 3 {
					callers.Go(func() {
						report, err := collector.Availability(query)
						isPartial := len(report.Records) == 6 && slices.Contains(report.Unanswered, "g")
						if took := time.Since(began); took >= api.MaxTime || !(isPartial || errors.Is(err, awa.ErrShortage)) {
							t.Errorf("after %v, it has %v and lacks %v: %v", took, report.Records, report.Unanswered, err)
						}
					})
				}
				callers.Wait()
				<-time.After(2 * api.MaxTime) // for the stalled calls
			})
		})
	}
}

func TestCollector_limitsItsWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const each = 100 * time.Millisecond
		var worked time.Duration
		collector := collectorOf(1, func(context.Context, string) string {
			<-time.After(each)
			worked += each
			return ""
		})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		refusals := make(chan error, 20)
		var callers sync.WaitGroup
		for range cap(refusals) {
			callers.Go(func() {
				for ctx.Err() == nil {
					if _, err := collector.Availability(query); err != nil {
						refusals <- err
						return
					}
				}
			})
		}
		callers.Wait()
		if worked > 3*time.Minute || len(refusals) != 12 || !errors.Is(<-refusals, awa.ErrShortage) {
			t.Errorf("it worked for %v of ten minutes, and refused %d callers", worked, len(refusals))
		}
	})
}
