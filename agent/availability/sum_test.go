package availability_test

import (
	"testing"
	"time"

	"are-we-alive/agent/availability"
	"are-we-alive/pkg/awa"
)

func TestOfOne_gaps(t *testing.T) {
	q := awa.AvailabilityQuery{Since: []time.Time{start.Add(5 * time.Minute), start}, Until: start.Add(7 * time.Minute)}
	for view, want := range map[string]time.Duration{
		"..55...": 0,
		"  ...  ": 0,
		".  .5 .": 3 * time.Minute,
	} {
		got := availability.OfOne(recordOf(2, view).Nodes, []awa.Node{{ID: 1}}, q)[0].Gaps
		if time.Duration(got) != want {
			t.Errorf("%q: got %v, want %v", view, time.Duration(got), want)
		}
	}
}
