package watch_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/sim"
)

// withThreeSites runs a test with two sites of some agents each, and one agent in a cloud, which is last on the list.
func withThreeSites(t *testing.T, each int, roundTrip time.Duration, test func(w *sim.World, berlin, lisbon []string)) {
	t.Run(fmt.Sprint(each, " agents a site, ", roundTrip, " apart"), func(t *testing.T) {
		t.Parallel()
		sim.Run(t, sim.Options{Agents: 2*each + 1}, func(w *sim.World) {
			berlin, lisbon := w.Names()[:each], w.Names()[each:2*each]
			w.Label("site", "berlin", berlin...)
			w.Label("site", "lisbon", lisbon...)
			w.Label("site", "cloud", w.Names()[2*each])
			w.SetSiteDelay(roundTrip)
			w.Begin()
			w.Advance(15 * time.Second)
			test(w, berlin, lisbon)
		})
	})
}

func TestPeers_cutLineKillsNoNodeThatAThirdSiteReaches(t *testing.T) {
	for each, roundTrip := range map[int]time.Duration{6: 300 * time.Millisecond, 7: 0, 14: 20 * time.Millisecond} {
		for _, isNamed := range []bool{false, true} {
			withThreeSites(t, each, roundTrip, func(w *sim.World, berlin, lisbon []string) {
				for _, name := range lisbon {
					blockFor(w, name, berlin...)
				}
				for _, agent := range berlin[:3] {
					var only []string
					if isNamed {
						only = lisbon[:1]
					}
					wantVerdictIn(t, w.Check(agent, sim.Usual, only...), lisbon[0], awa.Unreachable)
				}
			})
		}
	}
}

func TestPeers_atOtherSitesDelayNoDeath(t *testing.T) {
	isN2 := func(n awa.NodeStatus) bool { return n.Node.Name == "n2" }
	for _, ms := range []time.Duration{0, 150, 300, 450} {
		for _, areSilent := range []bool{false, true} {
			for _, only := range [][]string{nil, {"n2"}} {
				withThreeSites(t, 6, ms*time.Millisecond, func(w *sim.World, berlin, _ []string) {
					w.PowerOff("n2")
					if areSilent {
						w.PowerOff(slices.Clone(w.Names()[len(berlin):])...)
					}
					r := w.Check("n1", sim.Usual, only...)
					wantVerdictIn(t, r, "n2", awa.Offline)
					if r.State != report.Critical {
						t.Errorf("the first check of %v says %s, want CRITICAL", only, r.Text())
					}
					if n2 := slices.IndexFunc(r.Status.Nodes, isN2); r.Status.Nodes[n2].Asked == 0 {
						t.Errorf("the first check of %v says %s, want a confirmation", only, r.Text())
					}
				})
			}
		}
	}
}
