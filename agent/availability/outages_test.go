package availability_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/availability"
	"are-we-alive/pkg/awa"
)

// The period is from minute 1 to minute 6.
func TestRecords_outages(t *testing.T) {
	const ownLine = "no connection, maybe our own line"
	q := awa.AvailabilityQuery{Since: []time.Time{start.Add(time.Minute)}, Until: start.Add(6 * time.Minute), Outages: true}
	for name, c := range map[string]struct {
		views []string // of a node, the oldest observer's first
		want  string
	}{
		"none":                          {[]string{"......"}, ""},
		"each saw a part":               {[]string{"..5   ", "   nn."}, "2-5 3m0s 503"},
		"the oldest one knows no cause": {[]string{"..xx..", "..55..", "..nn.."}, "2-4 2m0s 503"},
		"nobody knows a cause":          {[]string{"..x..."}, "2-3 1m0s cause not recorded"},
		"a late reboot":                 {[]string{"..rnn."}, "2-3 1m0s planned reboot; 3-5 2m0s no answer"},
		"a gap in all records":          {[]string{"..5 5."}, "2-3 1m0s 503; 4-5 1m0s 503"},
		"the records end":               {[]string{"..5"}, "2-3 1m0s 503"},
		"across both ends":              {[]string{"55..555"}, "1-2 1m0s 503; 4-6 2m0s ongoing 503"},
		"back at the end":               {[]string{".....5."}, "5-6 1m0s ongoing 503"},
		"flapping":                      {[]string{".ffFF."}, "1-5 2m30s kept going offline"},
		"one doubts the line":           {[]string{"..nn..", "..ll.."}, "2-4 2m0s line 2m0s " + ownLine},
		"it outlasts the line's outage": {[]string{".lnnn."}, "1-5 4m0s line 1m0s no answer"},
	} {
		t.Run(name, func(t *testing.T) {
			var records availability.Records
			for i, view := range c.views {
				records.Add(recordOf(uint64(i+2), view))
			}
			n := records.Availability([]awa.Node{{ID: 1}}, q)[0]
			var texts []string
			rest := n.Uptimes[0].OwnLine
			for _, d := range n.Outages {
				texts = append(texts, outageText(d))
				rest -= d.OwnLine
			}
			if got := strings.Join(texts, "; "); got != c.want || rest != 0 {
				t.Errorf("got %q with %+v, want %q", got, n.Uptimes[0], c.want)
			}
		})
	}
}

func outageText(d awa.Downtime) string {
	text := fmt.Sprintf("%v-%v %v ", d.Start.Sub(start).Minutes(), d.End.Sub(start).Minutes(), time.Duration(d.Length))
	if d.Planned {
		text += "planned "
	}
	if d.Ongoing {
		text += "ongoing "
	}
	if d.OwnLine > 0 {
		text += fmt.Sprintf("line %v ", time.Duration(d.OwnLine))
	}
	return text + d.Cause
}

func TestRecords_outageAtTheEndOfTheRecords(t *testing.T) {
	q := awa.AvailabilityQuery{Since: []time.Time{start}, Until: start.Add(2*time.Minute + time.Second), Outages: true}
	for view, isOngoing := range map[string]bool{".5": true, ".5.": false} {
		outages := availability.OfOne(recordOf(2, view).Nodes, []awa.Node{{ID: 1}}, q)[0].Outages
		if len(outages) != 1 || outages[0].Ongoing != isOngoing {
			t.Errorf("%q has %+v, want ongoing to be %v", view, outages, isOngoing)
		}
	}
}
