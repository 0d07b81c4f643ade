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

// lockoutToldWithin is the time that the manual gives the alarm about a server that accepts no new connection.
const lockoutToldWithin = 95 * time.Second

func setLockedOut(w *sim.World, name string, isLocked bool) {
	for _, other := range w.Names() {
		if other != name {
			w.BlockNew(other, name, isLocked)
		}
	}
}

// n1 leads, and so is on duty. Each seed locks the server out at another moment of a turn.
func TestLockout_isOneAlarmAboutTheServer(t *testing.T) {
	for _, agents := range []int{2, 3, 8, 30} {
		for seed := range testaid.SeedRange(t, testaid.Seeds(t, 4)) {
			if agents > 8 && (seed > 1 || testing.Short()) {
				continue
			}
			locked := []string{"n1", "n2"}[seed%2]
			t.Run(fmt.Sprint(agents, " agents, seed ", seed), func(t *testing.T) {
				t.Parallel()
				withPhone(t, sim.Options{Agents: agents, Seed: seed}, func(w *sim.World, p *sim.Service) {
					w.Advance(time.Duration(seed*4%15) * time.Second)
					setLockedOut(w, locked, true)
					alarms := p.Take(lockoutToldWithin)
					if len(alarms) != 1 || !strings.Contains(alarms[0].Title, locked) || alarms[0].Agent == locked {
						t.Errorf("the phone has %v, want one alarm from another agent about %s", alarms, locked)
					}
					for range 12 {
						wantLockedOut(t, w, locked)
						p.Want(10 * time.Second)
					}
					setLockedOut(w, locked, false)
					p.Want(40*time.Second, "n*: *"+locked+"*")
					p.Want(5 * time.Minute)
					wantAllOK(t, w)
				})
			})
		}
	}
}

// wantLockedOut asserts that the first agents report a server that accepts no connection, and nothing else.
func wantLockedOut(t *testing.T, w *sim.World, locked string) {
	t.Helper()
	want := awa.Offline
	if len(w.Names()) == 2 {
		want = awa.Unreachable
	}
	for _, agent := range w.Names()[:min(3, len(w.Names()))] {
		r := w.Check(agent, sim.Usual)
		wantBroken(t, r)
		if r.State == report.OK {
			t.Errorf("%s says %s, want a problem", agent, r.Text())
		}
		for _, n := range r.Status.Nodes {
			if n.Node.Name == locked && agent != locked && n.Verdict != want {
				t.Errorf("%s calls %s %s, want %s", agent, locked, n.Verdict, want)
			}
		}
	}
}

// An outbound-only agent has open connections to its contacts too, and may be the only one that can knock.
func TestLockout_ofTheOnlyContact(t *testing.T) {
	withPhone(t, sim.Options{Agents: 2, OutboundOnly: 1}, func(w *sim.World, p *sim.Service) {
		w.BlockNew("n2", "n1", true)
		alarm := say.Of(diagnosis.OneWay).From("n2")
		p.Want(2*time.Minute, "n2: "+alarm.Headline("n1")+" / * / "+alarm.Advice("n1")+"*")
		w.BlockNew("n2", "n1", false)
		p.Want(2*time.Minute, "n2: *n1*")
		wantAllOK(t, w)
	})
}

func TestLockout_ofOneAgentIsABrokenPath(t *testing.T) {
	for _, agents := range []int{3, 12} {
		withPhone(t, sim.Options{Agents: agents}, func(w *sim.World, p *sim.Service) {
			alarm := say.BrokenPath("n2", "n3")
			w.BlockNew("n2", "n3", true)
			p.Want(lockoutToldWithin+time.Duration(agents)*15*time.Second, "n*: "+alarm.Headline("")+" / *")
			p.Want(5 * time.Minute)
			wantBroken(t, w.Check("n1", sim.Usual), "n2", "n3")
			w.BlockNew("n2", "n3", false)
			p.Want(2*time.Minute, "n*: "+alarm.End("")+"*")
			wantAllOK(t, w)
		})
	}
}

// The agent's own firewall lets no new connection out, so its knocks fail at one server after the other.
func TestLockout_ofAllOthersIsOneAlarm(t *testing.T) {
	for seed, agents := range []int{3, 3, 6, 6, 6, 30} {
		if agents > 8 && testing.Short() {
			continue
		}
		t.Run(fmt.Sprint(agents, " agents, seed ", seed), func(t *testing.T) {
			t.Parallel()
			sim.Run(t, sim.Options{Agents: agents, Seed: uint64(seed)}, func(w *sim.World) {
				shut, others := w.Names()[agents-1], w.Names()[:agents-1]
				senders := [][]string{others, w.Names()}[seed%2]
				p := w.AddChannel(sim.Channel{Name: "phone"}, senders...)
				w.Begin()
				w.Advance(time.Duration(seed*4%15) * time.Second)
				for _, other := range others {
					w.BlockNew(shut, other, true)
				}
				p.Want(125*time.Second, fmt.Sprintf("n*: The %d paths from %s to * are broken / * outbound *", len(others), shut))
				p.Want(3 * time.Minute)
				for _, agent := range []string{"n1", shut} {
					if r := w.Check(agent, sim.Usual); r.State != report.Warning {
						t.Errorf("%s says %s, want WARNING", agent, r.Text())
					}
				}
				for _, other := range others {
					w.BlockNew(shut, other, false)
				}
				p.Want(2*time.Minute, fmt.Sprintf("n*: The %d paths that connect %s with * work again*", len(others), shut))
				wantAllOK(t, w)
			})
		})
	}
}

// withHub runs a test in which only n1 has the channel and accepts connections.
func withHub(t *testing.T, branches int, seed uint64, test func(w *sim.World, p *sim.Service)) {
	sim.Run(t, sim.Options{Agents: 1 + branches, OutboundOnly: branches, Seed: seed}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone"}, "n1")
		w.Begin()
		w.Advance(time.Duration(10+seed*4%15) * time.Second)
		test(w, p)
	})
}

func TestLockout_ofAHubIsToldByTheHub(t *testing.T) {
	testaid.Slow(t)
	for seed, branches := range []int{1, 1, 2, 2, 2, 2, 5, 5, 12} {
		withHub(t, branches, uint64(seed), func(w *sim.World, p *sim.Service) {
			alarm := say.Of(awa.NotReached)
			setLockedOut(w, "n1", true)
			p.Want(lockoutToldWithin, "n1: "+alarm.Headline("n1")+" / * open the port in the firewall*")
			p.Want(5 * time.Minute)
			if r := w.Check("n1", sim.Usual); r.State != report.Warning {
				t.Errorf("the hub says %s, want WARNING", r.Text())
			}
			setLockedOut(w, "n1", false)
			p.Want(time.Minute, "n1: "+alarm.End("n1")+"*")
			wantAllOK(t, w)
		})
	}
}

// A branch's first check-ins after an outage still say that it misses the hub.
func TestLockout_isNotConcludedFromAnOutageOfABranchOrTheHub(t *testing.T) {
	for seed, away := range []time.Duration{7, 12, 18, 25, 61, 203} {
		withHub(t, 1, uint64(seed), func(w *sim.World, _ *sim.Service) {
			for _, name := range []string{"n2", "n2", "n1"} {
				w.SetLink(name, false)
				w.Advance(away * time.Second)
				w.SetLink(name, true)
				for range 30 {
					w.Advance(time.Second)
					if r := w.Cached("n1"); slices.ContainsFunc(r.Status.Health, isNotReached) {
						t.Fatalf("after %s was unplugged for %d s, the hub says %s", name, away, r.Text())
					}
				}
			}
		})
	}
}

func isNotReached(c awa.Condition) bool { return c.Code == awa.NotReached }

func TestLockout_ofOneBranchAmongSeveralDoesNotBlameTheHub(t *testing.T) {
	withHub(t, 2, 0, func(w *sim.World, p *sim.Service) {
		w.BlockNew("n2", "n1", true)
		p.Want(5 * time.Minute)
	})
}

func TestLockout_ofHalfAMinuteIsQuiet(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
		for range 5 {
			setLockedOut(w, "n2", true)
			p.Want(30 * time.Second)
			setLockedOut(w, "n2", false)
			p.Want(97 * time.Second)
		}
	})
}

func TestConnectionLimit_usedUpByAnotherProgramIsQuiet(t *testing.T) {
	for _, agents := range []int{2, 3} {
		withPhone(t, sim.Options{Agents: agents}, func(w *sim.World, p *sim.Service) {
			w.LimitConnections("n2")
			for range 5 {
				for w.Connect("n1", "n2") {
				}
				p.Want(97 * time.Second)
				if !w.Connect("n1", "n2") {
					t.Error("n2 still rejects n1 after 97 s")
				}
			}
			wantAllOK(t, w)
		})
	}
}

// The pings to a stopped agent use up the limit, and would keep it exceeded after the agent is back.
func TestConnectionLimit_isNotKeptShut(t *testing.T) {
	for _, o := range []sim.Options{{Agents: 2}, {Agents: 5}, {Agents: 3, OutboundOnly: 1}} {
		withPhone(t, o, func(w *sim.World, p *sim.Service) {
			w.LimitConnections("n2")
			w.Kill("n2")
			w.Advance(time.Minute)
			w.Start("n2")
			w.Advance(3 * time.Minute)
			wantAllOK(t, w)
			for _, agent := range w.Names() {
				if !w.Connect(agent, "n2") {
					t.Errorf("n2 still rejects %s", agent)
				}
			}
		})
	}
}

// A question about the devices often occupies the only open connection, so some pings need a new one and fail.
func TestLockout_isFoundAlthoughPingsShareAnOldConnection(t *testing.T) {
	testaid.Slow(t)
	for seed := range testaid.SeedRange(t, 20) {
		sim.Run(t, sim.Options{Agents: 2, Pings: 40, Seed: seed}, func(w *sim.World) {
			for i, name := range w.Names() {
				w.Label("site", []string{"a", "b"}[i%2], name)
			}
			w.SetSiteDelay(700 * time.Millisecond)
			w.WatchFrom("p2", "b")
			w.Judge()
			w.Begin()
			w.BlockNew("n1", "n2", true)
			for range seed % 5 { // a ping that is cut short closes its connection
				w.Check("n1", 300*time.Millisecond, "n2")
			}
			w.Advance(3 * time.Minute)
		})
	}
}

// With these seeds, the agent on duty keeps an old connection to the server for 15 s longer than the next in turn.
func TestLockout_noticedLateByTheAgentOnDuty(t *testing.T) {
	for locked, options := range map[string]sim.Options{"n2": {Agents: 3, Seed: 372}, "n1": {Agents: 4, Seed: 1081}} {
		withPhone(t, options, func(w *sim.World, p *sim.Service) {
			w.Advance(24 * time.Second)
			setLockedOut(w, locked, true)
			p.Want(2*time.Minute, "n*: *"+locked+"*")
		})
	}
}

// The leader ends such a maintenance. n1 stays the leader while it is locked out, and always reaches itself.
func TestLockout_maintenanceUntilOnlineEndsWithIt(t *testing.T) {
	for _, agents := range []int{2, 3, 8} {
		withPhone(t, sim.Options{Agents: agents}, func(w *sim.World, p *sim.Service) {
			setLockedOut(w, "n1", true)
			p.Want(lockoutToldWithin, "n*: *n1*")
			w.MaintainUntilOnline("n1")
			p.Want(3*time.Minute, "n*: n1 is under maintenance*")
			setLockedOut(w, "n1", false)
			p.Take(time.Minute)
			w.PowerOff("n1")
			p.Want(time.Minute, "n*: n1 is offline*")
		})
	}
}
