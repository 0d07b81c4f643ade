package watch_test

import (
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/sim"
)

// Stories about nodes that only some agents reach.

func blockFor(w *sim.World, node string, agents ...string) {
	for _, agent := range agents {
		w.Block(agent, node, true)
	}
}

func wantVerdictIn(t *testing.T, result report.Result, node string, want ...awa.Verdict) {
	t.Helper()
	nodes := result.Status.Nodes
	got := nodes[slices.IndexFunc(nodes, func(st awa.NodeStatus) bool { return st.Node.Name == node })].Verdict
	if !slices.Contains(want, got) {
		t.Errorf("%s calls %s %s, want one of %v: %s", result.Status.Agent, node, got, want, result.Text())
	}
}

func TestWitness_thatCantBeAskedCountsThroughOthers(t *testing.T) {
	for _, node := range []string{"n5", "t1", "p1"} {
		sim.Run(t, sim.Options{Agents: 5, Ports: 1, Pings: 1}, func(w *sim.World) {
			w.Begin()
			blockFor(w, node, "n1", "n2", "n4", "n5")
			blockFor(w, "n3", "n1")
			w.Advance(3 * time.Minute)
			wantVerdictIn(t, w.Cached("n1"), node, awa.Unreachable)
			wantVerdictIn(t, w.Check("n1", sim.Usual), node, awa.Unreachable)
			wantVerdictIn(t, w.Check("n1", sim.Usual, node), node, awa.Unreachable)
			w.PowerOff(node)
			w.Advance(30 * time.Second)
			wantVerdictIn(t, w.Cached("n1"), node, awa.Offline)
		})
	}
}

func TestWitness_thatHasJustDiedDoesNotCountInACheckOfOneNode(t *testing.T) {
	for _, die := range []func(*sim.World){
		func(w *sim.World) { w.Kill("n3") },
		func(w *sim.World) { w.PowerOff("n3") },
	} {
		sim.Run(t, sim.Options{Agents: 3, Pings: 1}, func(w *sim.World) {
			w.Label("site", "b", "n3")
			w.WatchFrom("p1", "b")
			w.Begin()
			die(w)
			w.PowerOff("p1")
			wantVerdictIn(t, w.Check("n1", sim.Usual, "p1"), "p1", awa.Unjudged)
		})
	}
}

func TestWitness_thatIsTooFarForAHastyCheckKillsNoNode(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Pings: 1}, func(w *sim.World) {
		w.Label("site", "a", "n1", "n2")
		w.Label("site", "b", "n3", "p1")
		w.SetSiteDelay(600 * time.Millisecond)
		blockFor(w, "p1", "n1", "n2")
		w.Begin()
		w.Kill("n1")
		w.Start("n1")
		wantVerdictIn(t, w.Check("n1", 1800*time.Millisecond), "p1", awa.Unreachable, awa.Unjudged)
	})
}

// The witness needs three round trips for its first connection, which is longer than it gets for its opinion.
// Above 700 ms, its second attempt has not even connected when the ping times out.
func TestWitness_thatStillConnectsToADistantAgentKillsNoNode(t *testing.T) {
	for _, delay := range []time.Duration{600 * time.Millisecond, 700 * time.Millisecond, 800 * time.Millisecond} {
		sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
			w.Label("site", "a", "n1", "n3")
			w.Label("site", "b", "n2")
			w.SetSiteDelay(delay)
			blockFor(w, "n2", "n3")
			w.Judge()
			w.Begin()
			wantVerdictIn(t, w.Cached("n3"), "n2", awa.Unreachable)
		})
	}
}

// A test from an agent that never had a route to the node would prove nothing.
func TestWitness_isNamedFirstForADeadNode(t *testing.T) {
	for name, limit := range map[string]func(*sim.World){
		"only it has a route": func(w *sim.World) { blockFor(w, "p1", "n1", "n2") },
		"n2 passes its results on": func(w *sim.World) {
			w.WatchFrom("p1", "b")
			blockFor(w, "n3", "n1")
		},
	} {
		sim.Run(t, sim.Options{Agents: 3, Pings: 1}, func(w *sim.World) {
			w.Label("site", "b", "n3")
			w.Begin()
			limit(w)
			w.Advance(time.Minute)
			w.PowerOff("p1")
			w.Advance(time.Minute)
			if got := w.Check("n1", sim.Usual).Status.Nodes[3].ReportedBy; slices.Index(got, "n3") != 0 {
				t.Errorf("%s: p1 is reported by %v, want n3 first", name, got)
			}
		})
	}
}

// The sweep that loses the witness learns only at its end that other agents still reach it.
func TestWitness_thatHasJustBeenCutOffCountsThroughOthers(t *testing.T) {
	for _, node := range []string{"n4", "t1", "p1"} {
		for name, look := range map[string]func(*sim.World) report.Result{
			"background": func(w *sim.World) report.Result { return w.Cached("n1") },
			"all nodes":  func(w *sim.World) report.Result { return w.Check("n1", sim.Usual) },
			"one node":   func(w *sim.World) report.Result { return w.Check("n1", sim.Usual, node) },
		} {
			t.Run(node+", "+name, func(t *testing.T) { cutOffWitness(t, node, look) })
		}
	}
}

func cutOffWitness(t *testing.T, node string, look func(*sim.World) report.Result) {
	sim.Run(t, sim.Options{Agents: 4, Ports: 1, Pings: 1}, func(w *sim.World) {
		w.Begin()
		blockFor(w, node, "n1", "n2", "n4")
		blockFor(w, "n4", "n1")
		w.Advance(2 * time.Minute)
		blockFor(w, "n3", "n1")
		for range 12 {
			wantVerdictIn(t, look(w), node, awa.Unreachable)
			w.Advance(time.Second)
		}
	})
}

// n1 hears of the node only through other agents, so it learns late that the node or its witness n3 has died.
func TestWitness_behindABrokenPathDelaysADeathByTheStatedTime(t *testing.T) {
	for name, test := range map[string]struct {
		node         string
		arrange, die func(*sim.World)
	}{
		"a device dies with its only witness": {"p1",
			func(w *sim.World) {
				w.WatchFrom("p1", "b")
				blockFor(w, "p1", "n4")
				blockFor(w, "n4", "n1")
			},
			func(w *sim.World) { w.PowerOff("p1", "n3") }},
		"a device dies before its lossy witness": {"p1",
			func(w *sim.World) {
				blockFor(w, "p1", "n1", "n2", "n4")
				w.SetLoss("n3", 0.2)
			},
			func(w *sim.World) {
				w.PowerOff("p1")
				w.Advance(20 * time.Second)
				w.PowerOff("n3")
			}},
		"an outbound-only server loses its link": {"n5",
			func(w *sim.World) {
				for _, agent := range []string{"n1", "n2", "n4"} {
					w.Block("n5", agent, true)
				}
			},
			func(w *sim.World) { w.SetLink("n5", false) }},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(6) {
				sim.Run(t, sim.Options{Agents: 5, OutboundOnly: 1, Pings: 1, Seed: seed}, func(w *sim.World) {
					w.Label("site", "b", "n3", "n4")
					blockFor(w, "n3", "n1")
					test.arrange(w)
					w.Judge()
					w.CountLapses()
					w.Begin()
					w.Advance(time.Minute)
					test.die(w)
					w.Advance(75 * time.Second)
					wantVerdictIn(t, w.Cached("n1"), test.node, awa.Offline, awa.Unjudged)
				})
			}
		})
	}
}

// The three agents that n1 asks first have lost the node at the same moment.
func TestWitness_isFoundSoonAfterManyPathsBreak(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 12}, func(w *sim.World) {
		w.Judge()
		w.Begin()
		blockFor(w, "n12", "n10")
		w.Advance(90 * time.Second)
		losers := w.Names()[:9]
		blockFor(w, "n12", losers...)
		w.Advance(30 * time.Second)
		for _, agent := range losers {
			wantVerdictIn(t, w.Cached(agent), "n12", awa.Unreachable)
		}
	})
}

// Accepting a path closes both directions, until the end that still gets answers reopens its own.
func TestWitness_whosePathIsAcceptedAsClosedCountsWhileItGetsAnswers(t *testing.T) {
	for pause := time.Duration(0); pause < 5*time.Second; pause += time.Second {
		sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
			w.Begin()
			blockFor(w, "n3", "n1")
			blockFor(w, "n1", "n3")
			blockFor(w, "n2", "n3")
			w.Advance(time.Minute + pause)
			w.AcceptPath("n3", "n2")
			wantVerdictIn(t, w.Check("n1", sim.Usual), "n3", awa.Unreachable)
			w.PowerOff("n3")
			wantVerdictIn(t, w.Check("n1", sim.Usual), "n3", awa.Offline)
		})
	}
}

// Without a leader, the list keeps a path as closed although it works again.
func TestWitness_whoseClosedPathWorksAgainIsAsked(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4}, func(w *sim.World) {
		w.Begin()
		blockFor(w, "n3", "n1", "n4")
		blockFor(w, "n1", "n3")
		w.Advance(time.Minute)
		w.AcceptPath("n4", "n3")
		w.PowerOff("n2")
		w.Advance(time.Minute)
		w.Block("n4", "n3", false)
		w.Advance(20 * time.Second)
		wantVerdictIn(t, w.Cached("n1"), "n3", awa.Unreachable)
		w.PowerOff("n3")
		wantVerdictIn(t, w.Check("n1", sim.Usual), "n3", awa.Offline)
	})
}

// n2 runs just long enough to answer the witness once.
func TestWitness_isAskedAgainBeforeAPathCountsAsBroken(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
		w.Begin()
		w.Kill("n2")
		blockFor(w, "n2", "n1")
		w.Advance(time.Minute)
		w.Start("n2")
		wantVerdictIn(t, w.Check("n1", sim.Usual), "n2", awa.Unreachable)
		w.Kill("n2")
		w.Advance(7 * time.Second)
		wantVerdictIn(t, w.Cached("n1"), "n2", awa.Offline)
	})
}

// The near witness n3 is down, and the check is too short to ask the distant n4.
func TestWitness_thatStopsLeavesADistantOneForAHastyCheck(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4}, func(w *sim.World) {
		w.Label("site", "a", "n1", "n2", "n3")
		w.Label("site", "b", "n4")
		w.SetSiteDelay(300 * time.Millisecond)
		blockFor(w, "n2", "n1")
		blockFor(w, "n1", "n2")
		w.Begin()
		w.Advance(time.Minute)
		w.Check("n1", 200*time.Millisecond)
		w.Kill("n3")
		wantVerdictIn(t, w.Check("n1", 200*time.Millisecond), "n2", awa.Unreachable)
		w.PowerOff("n2")
		w.Advance(15 * time.Second)
		wantVerdictIn(t, w.Check("n1", 200*time.Millisecond), "n2", awa.Offline)
	})
}

// n1 hears of n4's reports through n3, until it reaches their only receiver, which has restarted and knows of none.
func TestWitness_thatRestartsProlongsNoSecondhandReport(t *testing.T) {
	for pause := 10 * time.Second; pause < 20*time.Second; pause += 3 * time.Second {
		sim.Run(t, sim.Options{Agents: 4, OutboundOnly: 1}, func(w *sim.World) {
			blockFor(w, "n1", "n4")
			blockFor(w, "n3", "n4")
			blockFor(w, "n2", "n1")
			w.Begin()
			w.Advance(time.Minute)
			w.PowerOff("n4")
			w.Advance(pause)
			w.Check("n1", sim.Usual)
			w.Kill("n2")
			w.Start("n2")
			w.Block("n1", "n2", false)
			blockFor(w, "n1", "n2") // n2 can't get second opinions on n4
			blockFor(w, "n3", "n2")
			w.Advance(23*time.Second - pause)
			if r := w.Check("n1", sim.Usual, "n4"); r.State == report.OK {
				t.Errorf("n1 says %s", r.Text())
			}
		})
	}
}

// p1 returns while a spare repeats its ping, which looks like packet loss. It is dead again at that spare's next turn.
func TestSpare_revivesNoNodeWithAnOldAnswer(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 6, Pings: 1, Seed: 18}, func(w *sim.World) {
		w.Begin()
		w.Advance(18 * time.Second)
		for cycle := range 8 {
			w.PowerOff("p1")
			wasOffline := map[string]bool{}
			for range 16 {
				w.Advance(time.Second)
				for _, agent := range w.Names()[:6] {
					r := w.Cached(agent)
					if wasOffline[agent] && r.State != report.Critical {
						t.Errorf("in outage %d, %s says %s", cycle, agent, r.Text())
					}
					wasOffline[agent] = r.State == report.Critical
				}
			}
			w.PowerOn("p1")
			w.Advance(15 * time.Second)
		}
	})
}

// n4 reports only to n2, which n1 hears of through n3.
func TestWitness_thatDiesBehindABrokenPathLeavesItsReporterUnchecked(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4, OutboundOnly: 1}, func(w *sim.World) {
		blockFor(w, "n1", "n4")
		blockFor(w, "n3", "n4")
		blockFor(w, "n2", "n1")
		w.Judge()
		w.Begin()
		w.Advance(time.Minute)
		w.PowerOff("n2")
		w.Advance(time.Minute)
		wantVerdictIn(t, w.Check("n1", sim.Usual), "n4", awa.Unjudged)
		w.PowerOff("n4")
		w.PowerOn("n2")
		w.Advance(30 * time.Second)
		wantVerdictIn(t, w.Check("n1", sim.Usual), "n4", awa.Offline)
	})
}

// The check has time for the nearby n2, but not for the distant n3, which is the only agent that it could ask.
func TestHastyCheck_needsTheDistantWitness(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
		const haste = 800 * time.Millisecond
		w.Label("site", "a", "n1", "n2")
		w.Label("site", "b", "n3")
		w.SetSiteDelay(700 * time.Millisecond)
		w.Begin()
		w.Advance(time.Minute)
		w.Block("n1", "n2", true)
		w.Block("n2", "n1", true)
		wantVerdictIn(t, w.Check("n1", haste), "n2", awa.Unreachable, awa.Unjudged)
		w.Block("n1", "n2", false)
		w.Block("n2", "n1", false)
		w.Advance(time.Minute)
		w.PowerOff("n2")
		wantVerdictIn(t, w.Check("n1", haste), "n2", awa.Offline, awa.Unjudged)
		w.Advance(12 * time.Second)
		wantVerdictIn(t, w.Check("n1", haste), "n2", awa.Offline)
	})
}

// n1 can still ask n4: their path is blocked only in the other direction. Without a leader, it stays closed in both.
func TestClosedPath_witnessAnswersOverAnotherClosedPath(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4}, func(w *sim.World) {
		w.Begin()
		w.Block("n1", "n2", true)
		w.Block("n4", "n1", true)
		w.Advance(time.Minute)
		w.AcceptPath("n1", "n2")
		w.AcceptPath("n4", "n1")
		w.PowerOff("n2", "n3")
		w.Advance(30 * time.Second)
		for range 60 {
			w.Advance(time.Second)
			wantVerdictIn(t, w.Cached("n1"), "n2", awa.Offline)
		}
	})
}

// The line to the witnesses has failed over to a slow one, and then a nearby path breaks.
func TestWitness_hasBecomeDistant(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4}, func(w *sim.World) {
		w.Label("site", "a", "n1", "n2")
		w.Label("site", "b", "n3", "n4")
		w.Begin()
		w.Advance(time.Minute)
		w.SetSiteDelay(700 * time.Millisecond)
		w.Advance(20 * time.Second)
		w.Block("n1", "n2", true)
		w.Block("n2", "n1", true)
		w.Advance(12 * time.Second)
		for range 60 {
			w.Advance(time.Second)
			wantVerdictIn(t, w.Cached("n1"), "n2", awa.Unreachable)
		}
		w.PowerOff("n2")
		w.Advance(40 * time.Second)
		wantVerdictIn(t, w.Cached("n1"), "n2", awa.Offline)
	})
}
