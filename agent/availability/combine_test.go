package availability_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/availability"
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
		records [][]string // of the agents 1, 2 and 3, each about the nodes 1, 2 and 3
		want    minutes    // of node 1
	}{
		"each saw a part":           {[][]string{{"...."}, {".x  "}, {"  x."}}, minutes{2, 0, 2, 0}},
		"only its own agent saw it": {[][]string{{".xc."}, {"    "}}, minutes{2, 0, 1, 0}},
		"one heard the goodbye":     {[][]string{{". ."}, {".p.", "...", "..."}, {".x.", "...", "..."}}, minutes{2, 1, 0, 0}},
		"one was behind a cut":      {[][]string{{"ccc"}, {"...", "...", ".x."}, {".x.", ".x.", "..."}}, minutes{3, 0, 0, 0}},
		"one has a late clock": {[][]string{{". .."}, {"..x.", "....", "...."}, {".x..", "....", "...."}},
			minutes{3, 0, 1, 0}},
		"a device between two clocks": {[][]string{nil, {"..x..", ".....", "....."}, {".x.xx", ".....", "....."}},
			minutes{2, 0, 3, 0}},
		"one doesn't know that it was off too": {[][]string{{". ."}, {"...", "...", "..."}, {".x.", ".x.", "..."}},
			minutes{2, 0, 1, 0}},
		"the oldest total of flapping": {[][]string{{"...."}, {"ffff"}, {"FFFF"}}, minutes{2, 0, 2, 0}},
		"flapping is never up": {[][]string{{"...."}, {"ff??", "....", "...."}, {"....", "....", "...."}},
			minutes{1, 0, 1, 0}},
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

// collectorOf returns a Collector for agents that were always up, and are named by letters. fetching sees each request, and
// returns why the record is missing.
func collectorOf(agents int, fetching func(ctx context.Context, agent string) (missing string)) *availability.Collector {
	var nodes []awa.Node
	for i := range agents {
		name := string(rune('a' + i))
		nodes = append(nodes, awa.Node{ID: uint64(i + 1), Name: name, UID: name})
	}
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
