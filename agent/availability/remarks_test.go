package availability_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/availability"
	"are-we-alive/pkg/awa"
)

func minute(n float64) int64 { return start.Add(time.Duration(n * float64(time.Minute))).UnixNano() }

// The period is from minute 1 to minute 6.
func TestRecords_remarks(t *testing.T) {
	q := awa.AvailabilityQuery{Since: []time.Time{start.Add(time.Minute)}, Until: start.Add(6 * time.Minute), Outages: true}
	for name, c := range map[string]struct {
		views   []string // of a node
		life    awa.NodeRecord
		want    string
		failing time.Duration
	}{
		"none":                   {views: []string{"..xm.."}},
		"a power cut":            {views: []string{"..  ..", ".   .."}, want: "2-4 not_recorded"},
		"another saw it":         {views: []string{"..  ..", "......"}},
		"the records end":        {views: []string{"...."}, want: "4-6 not_recorded"},
		"it begins in a gap":     {views: []string{"   ..."}, life: awa.NodeRecord{FirstUp: minute(-9)}, want: "1-3 not_recorded"},
		"added in the period":    {views: []string{"   ..."}, life: awa.NodeRecord{Joined: minute(2.5), FirstUp: minute(3)}},
		"added, and not checked": {views: []string{""}, life: awa.NodeRecord{Joined: minute(3)}, want: "3-6 not_recorded"},
		"added with a typo":      {views: []string{" xxx.."}, life: awa.NodeRecord{Joined: minute(1), FirstUp: minute(4)}},
		"removed":                {views: []string{"..."}, life: awa.NodeRecord{Removed: minute(3)}},
		"removed after a gap":    {views: []string{"..."}, life: awa.NodeRecord{Removed: minute(9)}, want: "3-6 not_recorded"},
		"still flapping":         {views: []string{"..x???"}, want: "3-6 flapping"},
		"flapping, then a gap":   {views: []string{"..?  ."}, want: "2-3 flapping; 3-5 not_recorded"},
		"some requests fail": {views: []string{",,,...", "..,,.."}, want: "1-4 some_requests_failed",
			failing: 3 * time.Minute},
		"failing, then down": {views: []string{"..,x..", "..,x.."}, want: "2-3 some_requests_failed", failing: time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			var records availability.Records
			for i, view := range c.views {
				record := recordOf(uint64(i+2), view)
				n := &record.Nodes[0]
				n.Joined, n.FirstUp, n.Removed = c.life.Joined, c.life.FirstUp, c.life.Removed
				records.Add(record)
			}
			var listed []awa.Node
			if c.life.Removed == 0 {
				listed = []awa.Node{{ID: 1}}
			}
			n := records.Availability(listed, q)[0]
			var texts []string
			for _, r := range n.Remarks {
				texts = append(texts, fmt.Sprintf("%v-%v %s", r.Start.Sub(start).Minutes(), r.End.Sub(start).Minutes(), r.Kind))
			}
			if got := strings.Join(texts, "; "); got != c.want || time.Duration(n.Uptimes[0].Failing) != c.failing {
				t.Errorf("got %q with %+v, want %q", got, n.Uptimes[0], c.want)
			}
		})
	}
}

// Each agent that has a record from minute 0 on saw the node join then.
func TestRecords_downtimeBeginsOnceANodeWasOnline(t *testing.T) {
	for name, c := range map[string]struct {
		views []string // the node's own agent's first
		want  time.Duration
	}{
		"never online":               {[]string{"", "xxxx"}, 0},
		"a corrected typo":           {[]string{"", "xx.x."}, time.Minute},
		"an agent joins meanwhile":   {[]string{"", "xx  .", " xxx."}, 0},
		"one has missed its uptime":  {[]string{"", "x.   ", "x xxx"}, 3 * time.Minute},
		"nobody saw it join":         {[]string{"", " xx."}, 2 * time.Minute},
		"only its own agent sees it": {[]string{"....", "xxxx"}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			var records availability.Records
			for i, view := range c.views {
				record := recordOf(uint64(i+1), view)
				n := &record.Nodes[0]
				if !strings.HasPrefix(view, " ") {
					n.Joined = minute(0)
				}
				n.FirstUp = awa.NeverUp
				if at := strings.Index(view, "."); at >= 0 {
					n.FirstUp = minute(float64(at))
				}
				records.Add(record)
			}
			if got := records.Availability([]awa.Node{{ID: 1}}, query)[0].Uptimes[0].Down(); got != c.want {
				t.Errorf("got %v of downtime, want %v", got, c.want)
			}
		})
	}
}

func TestRecords_newNodeIsSeenOnlineByOneObserverAfterTheOther(t *testing.T) {
	var records availability.Records
	for i := range 3 {
		record := recordOf(uint64(i+2), "x.x.")
		n := &record.Nodes[0]
		n.Steps[1].At += int64(i) * int64(2*time.Second)
		n.Joined, n.FirstUp = minute(0), n.Steps[1].At
		records.Add(record)
	}
	if got := records.Availability([]awa.Node{{ID: 1}}, query)[0].Uptimes[0].Down(); got != time.Minute {
		t.Errorf("got %v of downtime, want only the later outage", got)
	}
}
