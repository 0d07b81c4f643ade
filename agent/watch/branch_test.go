package watch_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// withOnePort runs a story in which two outbound-only agents reach only the hub, and only they reach the devices t1 and p1.
// The office has p2.
func withOnePort(t *testing.T, story func(b branches, hub string)) {
	for _, ordinary := range []int{1, 3, 30} {
		t.Run(fmt.Sprint(ordinary, " and two"), func(t *testing.T) {
			t.Parallel()
			if ordinary > 10 {
				testaid.Slow(t)
			}
			sim.Run(t, sim.Options{Agents: ordinary + 2, OutboundOnly: 2, Ports: 1, Pings: 2}, func(w *sim.World) {
				names := w.Names()
				b := branches{World: w, t: t, phone: w.AddChannel(sim.Channel{Name: "phone"}),
					ordinary: names[:ordinary], other: names[ordinary], last: names[ordinary+1]}
				hub := names[ordinary-1]
				w.Label("site", "b", b.other, b.last, "t1", "p1")
				w.WatchFrom("t1", "b")
				w.WatchFrom("p1", "b")
				for _, agent := range b.ordinary {
					w.Block(b.other, agent, agent != hub)
					w.Block(b.last, agent, agent != hub)
					w.Block(agent, "t1", true)
					w.Block(agent, "p1", true)
				}
				w.Begin()
				b.phone.Want(time.Minute)
				b.wantCheck(report.OK, "")
				story(b, hub)
			})
		})
	}
}

func TestBranch_deaths(t *testing.T) {
	withOnePort(t, func(b branches, hub string) {
		for _, name := range slices.Concat([]string{"t1", "p1", "p2", b.last}, b.ordinary[1:min(2, len(b.ordinary))]) {
			b.PowerOff(name)
			b.phone.Want(90*time.Second, "*: "+say.Offline(name)+"*")
			b.wantCheck(report.Critical, say.Offline(name))
			if r := b.Check(b.other, sim.Usual, name); r.State != report.Critical {
				b.t.Errorf("a check of %s in the branch says %q", name, r.Text())
			}
			b.PowerOn(name)
			b.phone.Want(2*time.Minute, "*: "+say.Back(name)+"*")
			b.wantCheck(report.OK, "")
		}
	})
}

func TestBranch_patchNightIsQuiet(t *testing.T) {
	withOnePort(t, func(b branches, hub string) {
		for _, names := range [][]string{{hub}, {"n1"}, {b.other}, {b.other, b.last}} {
			for _, name := range names {
				b.Stop(name, awa.StopReboot)
			}
			b.PowerOff(names...)
			b.phone.Want(3 * time.Minute)
			b.PowerOn(names...)
			b.phone.Want(time.Minute)
			b.wantCheck(report.OK, "")
		}
	})
}

func TestBranch_deathOfTheHubNamesOnlyIt(t *testing.T) {
	withOnePort(t, func(b branches, hub string) {
		b.PowerOff(hub)
		for _, a := range b.phone.TakeSome(2 * time.Minute) {
			if len(a.Events) != 1 || a.Events[0].Node != hub {
				b.t.Errorf("the phone got %s, want only the death of %s", a, hub)
			}
		}
		if r := b.Check(b.other, sim.Usual); r.State != report.Critical || countVerdict(r, awa.Offline) != 1 {
			b.t.Errorf("the branch says %q, want only %s offline", r.Text(), hub)
		}
	})
}

func TestBranch_lineDropIsOneAlarm(t *testing.T) {
	withOnePort(t, func(b branches, hub string) {
		b.SetLine("b", false)
		b.phone.Want(3*time.Minute, "*: "+say.Offline("* and *")+"*")
		if r := b.Check("n1", sim.Usual, "t1", "p1"); countVerdict(r, awa.Unjudged) != 2 {
			b.t.Errorf("the office says %q, want the devices not checked", r.Text())
		}
		status := *b.Check(b.other, sim.Usual).Status
		ready := report.Ready(status, report.Selection{}, report.Rules{}, time.Now(), time.Now())
		b.wantText(ready, report.Warning, "reaches no agent to report to")
		b.SetLine("b", true)
		b.phone.Want(10*time.Minute, "*: * after *")
		b.wantCheck(report.OK, "")
	})
}

// A result for a device's old host says nothing about its new one.
func TestBranch_readdressedDeviceAwaitsAReport(t *testing.T) {
	withOnePort(t, func(b branches, hub string) {
		for _, device := range []string{"t1", "p1"} {
			b.UseHostName(device)
			b.wantText(b.Check(hub, sim.Usual), report.Unknown, "no result from its branch")
			b.phone.Want(time.Minute)
			b.wantCheck(report.OK, "")
		}
	})
}

func (b branches) wantText(r report.Result, state report.State, text string) {
	b.t.Helper()
	if r.State != state || !strings.Contains(r.Text(), text) {
		b.t.Errorf("the check says %v %q, want %v and %q", r.State, r.Text(), state, text)
	}
}

// A contact still calls a server online in the seconds after its death. That must not count as a way that only it has.
func TestBranch_rebootOfAHubHidesNoOtherHubsDeath(t *testing.T) {
	for pause := range 10 {
		sim.Run(t, sim.Options{Agents: 3, OutboundOnly: 1}, func(w *sim.World) {
			phone := w.AddChannel(sim.Channel{Name: "phone"})
			w.Begin()
			w.Advance(time.Minute)
			w.PowerOff("n2")
			w.Advance(time.Duration(pause) * time.Second)
			w.Stop("n1", awa.StopReboot)
			w.PowerOff("n1")
			phone.Want(2*time.Minute, "n3: *n2 *")
		})
	}
}

func TestBranch_serverThatOnlyCallsIsNotOnline(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, OutboundOnly: 1}, func(w *sim.World) {
		w.Block("n3", "n2", true)
		w.Begin()
		w.Block("n1", "n2", true)
		w.Advance(time.Minute)
		hub, branch := w.Check("n1", sim.Usual), w.Check("n3", sim.Usual)
		if branch.State != hub.State || countVerdict(branch, awa.Unreachable) != 1 {
			t.Errorf("the branch says %q, and its contact %q", branch.Text(), hub.Text())
		}
	})
}

// n1 can't judge n3 just after its own start, so n2 has only an earlier verdict.
func TestBranch_believedReportExpires(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, OutboundOnly: 2}, func(w *sim.World) {
		w.Begin()
		w.PowerOff("n3")
		w.Advance(15 * time.Second)
		w.Stop("n1", awa.StopRestart)
		w.Start("n1")
		w.Advance(17 * time.Second)
		if r := w.Check("n2", sim.Usual, "n3"); r.State == report.OK {
			t.Errorf("32 s after the death, the branch says %q", r.Text())
		}
	})
}

func TestBranch_believesNothingFromBeforeItsContactsPause(t *testing.T) {
	for extra := range 10 {
		sim.Run(t, sim.Options{Agents: 3, OutboundOnly: 1}, func(w *sim.World) {
			w.Begin()
			w.Hang("n1")
			w.PowerOff("n2")
			w.Advance(time.Minute + time.Duration(extra)*time.Second/2)
			w.Resume("n1")
			for range 10 {
				w.Advance(time.Second)
				if r := w.Cached("n3"); countVerdict(r, awa.Online) == 3 {
					t.Fatalf("the branch says %q", r.Text())
				}
			}
		})
	}
}

func TestBranch_findsANewlyOpenedPort(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, OutboundOnly: 1}, func(w *sim.World) {
		w.Block("n3", "n2", true)
		w.Begin()
		w.Advance(20 * time.Minute)
		w.Block("n3", "n2", false)
		w.Advance(5*time.Minute + 10*time.Second)
		w.PowerOff("n1")
		w.Advance(25 * time.Second)
		if r := w.Check("n2", sim.Usual, "n3"); countVerdict(r, awa.Online) != 1 {
			t.Errorf("n2 says %q, want n3 online", r.Text())
		}
	})
}
