package notify_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// twoSites is a cluster of n1, which reaches everything, and two sites.
type twoSites struct {
	*sim.World
	phone    *sim.Service
	fra, nyc []string
}

// withTwoSites runs a test with sites of the given sizes. They have the label site only if isLabeled is set.
func withTwoSites(t *testing.T, fra, nyc int, isLabeled bool, seed uint64, test func(w twoSites)) {
	t.Helper()
	sim.Run(t, sim.Options{Agents: 1 + fra + nyc, Seed: seed}, func(world *sim.World) {
		names := world.Names()
		w := twoSites{World: world, phone: world.AddChannel(sim.Channel{Name: "phone"}), fra: names[1 : 1+fra], nyc: names[1+fra:]}
		if isLabeled {
			w.Label("site", "fra", w.fra...)
			w.Label("site", "nyc", w.nyc...)
		}
		w.Begin()
		test(w)
	})
}

// eachPath calls f for both directions of all paths between the sites.
func (w twoSites) eachPath(f func(from, to string)) {
	for _, a := range w.fra {
		for _, b := range w.nyc {
			f(a, b)
			f(b, a)
		}
	}
}

func (w twoSites) setCut(isCut bool) { w.eachPath(func(from, to string) { w.Block(from, to, isCut) }) }

func (w twoSites) setLoss(share float64) {
	w.eachPath(func(from, to string) { w.SetPathLoss(from, to, share) })
}

var (
	brokenLine = say.Line(diagnosis.BrokenPath, "fra", "nyc")
	lossyLine  = say.Line(diagnosis.LossyPath, "fra", "nyc")
)

func TestSites_cutLineIsNamed(t *testing.T) {
	for _, size := range []int{2, 6, 12} {
		if size > 6 && testing.Short() {
			continue
		}
		withTwoSites(t, size, size, true, 0, func(w twoSites) {
			w.setCut(true)
			w.phone.Want(2*time.Minute, "n1: "+brokenLine.Headline("")+" / *")
			for _, agent := range []string{"n1", w.fra[0], w.nyc[1]} {
				if text := w.Check(agent, sim.Usual).Text(); !strings.HasPrefix(text, brokenLine.Headline("")) {
					t.Errorf("%s says %q, want the line", agent, text)
				}
			}
			w.setCut(false)
			w.phone.Want(2*time.Minute, "n1: "+brokenLine.End("")+"* / *") // it has no duration if the paths differ in theirs
		})
	}
}

func TestSites_fewPathsKeepTheirNames(t *testing.T) {
	for name, blocked := range map[string][][2]string{
		"one path":          {{"n2", "n4"}},
		"those of one end":  {{"n2", "n4"}, {"n2", "n5"}, {"n2", "n6"}},
		"half of the paths": {{"n2", "n4"}, {"n2", "n5"}, {"n3", "n6"}},
	} {
		withTwoSites(t, 2, 3, true, 0, func(w twoSites) {
			for _, path := range blocked {
				setPathBlocked(w.World, path[0], path[1], true)
			}
			if got := w.phone.Take(time.Minute); len(got) != 1 || !strings.Contains(got[0].Title, "n2") {
				t.Errorf("%s: the phone has %v, want one alarm that names n2", name, got)
			}
		})
	}
}

// Of 16 paths, 4 have an offline end, and 6 are accepted.
func TestSites_lineCountsOnlyPathsInUse(t *testing.T) {
	withTwoSites(t, 4, 4, true, 0, func(w twoSites) {
		w.PowerOff(w.fra[3])
		for _, a := range w.fra[:3] {
			for _, b := range w.nyc[:2] {
				setPathBlocked(w.World, a, b, true)
				w.Advance(10 * time.Second)
				w.AcceptPath(a, b)
			}
		}
		w.phone.Take(2 * time.Minute)
		w.setCut(true)
		w.phone.Want(time.Minute, "n1: "+brokenLine.Headline("")+" / *")
	})
}

func TestSites_lossyLineIsOneAlarm(t *testing.T) {
	testaid.Slow(t)
	for seed := range testaid.SeedRange(t, testaid.Seeds(t, 2)) {
		sizes := [][2]int{{6, 6}, {2, 8}}[seed%2]
		t.Run(fmt.Sprint(sizes, " seed ", seed), func(t *testing.T) {
			t.Parallel()
			withTwoSites(t, sizes[0], sizes[1], true, seed, func(w twoSites) {
				w.Advance(4 * time.Minute)
				w.setLoss(0.1)
				w.phone.Want(3*time.Minute, "n1: "+lossyLine.Headline("")+" / *")
				w.phone.Want(12 * time.Minute)
				if text := w.Check(w.nyc[0], sim.Usual).Text(); !strings.HasPrefix(text, lossyLine.Headline("")) {
					t.Errorf("the check says %q, want the line", text)
				}
				w.setLoss(0)
				w.phone.Want(12*time.Minute, "n1: "+lossyLine.End("")+" / *")
			})
		})
	}
}

func TestSites_lossyLinkKeepsItsName(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	withTwoSites(t, 2, 4, true, 0, func(w twoSites) {
		w.Advance(4 * time.Minute)
		w.SetLoss("n2", 0.1)
		w.phone.Want(10*time.Minute, "n1: "+say.LosesPackets.Headline("n2")+" / *")
	})
}

func TestSites_lossyPathsWithoutLabelsAreOneAlarm(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	for seed := range testaid.SeedRange(t, testaid.Seeds(t, 1)) {
		withTwoSites(t, 4, 4, false, seed, func(w twoSites) {
			w.Advance(4 * time.Minute)
			w.setLoss(0.1)
			w.phone.Want(25*time.Minute, "n1: Packets are being lost *")
			w.PowerOff(w.nyc[0])
			w.phone.Want(time.Minute, "n1: "+say.Offline(w.nyc[0])+" / *")
			w.PowerOn(w.nyc[0])
			w.phone.Want(12*time.Minute, "n1: "+say.Back(w.nyc[0])+"*")
			w.setLoss(0)
			w.phone.Want(15*time.Minute, "n1: Packets are no longer being lost * / All 9 online.")
		})
	}
}

// withBranches runs a test with two branches that reach only the head office, n1. That is accepted.
func withBranches(t *testing.T, test func(w twoSites)) {
	sim.Run(t, sim.Options{Agents: 5}, func(world *sim.World) {
		names := world.Names()
		w := twoSites{World: world, phone: world.AddChannel(sim.Channel{Name: "phone"}), fra: names[1:3], nyc: names[3:]}
		w.setCut(true)
		w.eachPath(w.AcceptPath)
		w.Begin()
		w.phone.Want(time.Minute)
		test(w)
	})
}

func wantVerdict(t *testing.T, r report.Result, name string, want awa.Verdict) {
	t.Helper()
	i := slices.IndexFunc(r.Status.Nodes, func(n awa.NodeStatus) bool { return n.Node.Name == name })
	if got := r.Status.Nodes[i].Verdict; got != want {
		t.Errorf("%s calls %s %s, want %s: %s", r.Status.Agent, name, got, want, r.Text())
	}
}

func TestClosedPath_isNoOpinionWhileTheHubReboots(t *testing.T) {
	withBranches(t, func(w twoSites) {
		w.Stop("n1", awa.StopReboot)
		w.PowerOff("n1")
		w.phone.Want(time.Minute)
		w.Stop("n3", awa.StopRestart) // it forgets who has reached the other branch
		w.Start("n3")
		w.phone.Want(2 * time.Minute)
		for _, agent := range w.fra {
			wantVerdict(t, w.Check(agent, sim.Usual), "n4", awa.Unjudged)
			wantVerdict(t, w.Check(agent, sim.Usual, "n5"), "n5", awa.Unjudged)
		}
		w.PowerOn("n1")
		w.phone.Want(2 * time.Minute)
		wantAllOK(t, w.World)
	})
}

func TestClosedPath_hidesNoDeath(t *testing.T) {
	withBranches(t, func(w twoSites) {
		w.PowerOff("n4")
		w.phone.Want(time.Minute, "n1: "+say.Offline("n4")+" / *")
		wantVerdict(t, w.Check("n2", sim.Usual), "n4", awa.Offline)
		w.Stop("n1", awa.StopReboot)
		w.PowerOff("n1")
		w.phone.Want(3 * time.Minute)
		wantVerdict(t, w.Check("n2", sim.Usual), "n4", awa.Unjudged)
		wantVerdict(t, w.Check("n5", sim.Usual), "n4", awa.Offline)
		w.PowerOn("n1", "n4")
		w.phone.Want(2*time.Minute, "n*: "+say.Back("n4")+"*")
	})
}

func TestPath_thatNeverWorkedAdvisesToAcceptIt(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4}, func(w *sim.World) {
		setPathBlocked(w, "n4", "n2", true)
		setPathBlocked(w, "n4", "n3", true)
		phone := w.AddChannel(sim.Channel{Name: "phone"}, "n4")
		w.Begin()
		phone.Want(2*time.Minute, "n4: *reach*")
		const command = "`awa-agent path accept n4 n2 n3`"
		if found := w.Check("n4", sim.Usual).Findings(); !strings.HasSuffix(found[0].Advice.Do, command) {
			t.Errorf("n4 advises %q, want %s at the end", found[0].Advice.Do, command)
		}
		w.AcceptPath("n4", "n2")
		w.AcceptPath("n4", "n3")
		phone.Want(2*time.Minute, "n4: The paths from n4 to n2 and n3 are accepted as closed*")
		wantAllOK(t, w)
	})
}
