package watch_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// Pings are paced. The judge of each story counts them.

// statusIn returns the status of the named node, which a result must have.
func statusIn(r report.Result, name string) awa.NodeStatus {
	return r.Status.Nodes[slices.IndexFunc(r.Status.Nodes, func(st awa.NodeStatus) bool { return st.Node.Name == name })]
}

func countVerdict(r report.Result, v awa.Verdict) (n int) {
	for _, st := range r.Status.Nodes {
		if st.Verdict == v {
			n++
		}
	}
	return n
}

func TestPaced_firewallsDropNothing(t *testing.T) {
	testaid.Slow(t)
	sim.Run(t, sim.Options{Agents: 7, Pings: 150}, func(w *sim.World) {
		w.LimitPing("p1", 1)
		w.LimitAllPings(100)
		counts := w.Judge().Counts
		w.Begin()
		for i := range 40 {
			if r := w.Check(fmt.Sprint("n", 1+i%7), sim.Usual); r.State != report.OK {
				t.Fatalf("check %d says %q, want OK", i, r.Text())
			}
			w.Advance(time.Second)
		}
		w.Finish()
		if dropped := counts[sim.DroppedPings]; dropped > 0 {
			t.Errorf("the firewalls have dropped %d pings, want none", dropped)
		}
	})
}

func TestPaced_healthyCheckDoesNotQueue(t *testing.T) {
	testaid.Slow(t)
	for _, o := range []sim.Options{{Agents: 5, Ports: 50}, {Agents: 5, Pings: 50}, {Agents: 1, Pings: 1000}} {
		sim.Run(t, o, func(w *sim.World) {
			w.Begin()
			for i := range 10 {
				began := time.Now()
				r := w.Check(fmt.Sprint("n", 1+i%o.Agents), sim.Usual)
				if took := time.Since(began); r.State != report.OK || took > 110*time.Millisecond {
					t.Errorf("%+v: check %d says %q after %v, want OK within 0.1 s", o, i, r.Text(), took)
				}
				w.Advance(3 * time.Second)
			}
		})
	}
}

func TestPaced_deadDeviceIsOfflineInTheChecksWithin30Seconds(t *testing.T) {
	for _, agent := range []string{"n1", "n5"} {
		sim.Run(t, sim.Options{Agents: 5, Pings: 50}, func(w *sim.World) {
			w.Judge()
			w.Begin()
			for dead := 1; dead <= 7; dead++ {
				w.PowerOff(fmt.Sprint("p", 50-7*dead))
				w.Advance(20 * time.Second)
				if r := w.Check(agent, sim.Usual); countVerdict(r, awa.Offline) != dead {
					t.Fatalf("20 s after death %d, %s says %q, want as many offline", dead, agent, r.Text())
				}
			}
		})
	}
}

// A long watch keeps an idle agent quiet, but old answers make no node online.
func TestPaced_oldAnswerIsNotOnline(t *testing.T) {
	for _, agents := range []int{1, 5} {
		for _, devices := range []int{20, 400} {
			sim.Run(t, sim.Options{Agents: agents, Pings: devices, Watch: 10 * time.Minute}, func(w *sim.World) {
				observer := fmt.Sprint("n", agents)
				w.Begin()
				w.Check(observer, sim.Usual)
				w.Advance(15 * time.Second)
				w.PowerOff(w.Names()[agents+devices/2:]...)
				w.Advance(31 * time.Second)
				for _, st := range w.Check(observer, sim.Usual).Status.Nodes[agents+devices/2:] {
					if st.Verdict == awa.Online || (devices == 20 && st.Verdict != awa.Offline) {
						t.Fatalf("%s of %d devices is %s 31 s after its death", st.Node.Name, devices, st.Verdict)
					}
				}
			})
		}
	}
}

func TestPaced_deadRackIsOfflineIn30Seconds(t *testing.T) {
	testaid.Slow(t)
	for _, o := range []sim.Options{{Agents: 1, Pings: 1000}, {Agents: 4, Pings: 300}, {Agents: 4, Pings: 1000}} {
		sim.Run(t, o, func(w *sim.World) {
			w.Begin()
			for rack := 1; rack <= 3; rack++ {
				w.Advance(13 * time.Second)
				w.PowerOff(w.Names()[o.Agents+o.Pings-100*rack:][:100]...)
				w.Advance(30 * time.Second)
				for _, agent := range w.Names()[:o.Agents] {
					if got := countVerdict(w.Cached(agent), awa.Offline); got != 100*rack {
						t.Errorf("%+v: %s calls %d nodes offline 30 s after the death of rack %d, want all", o, agent, got, rack)
					}
				}
			}
		})
	}
}

func TestPaced_lossIsFoundInTenMinutes(t *testing.T) {
	testaid.Slow(t)
	for _, agents := range []int{1, 3} {
		sim.Run(t, sim.Options{Agents: agents, Pings: 1000}, func(w *sim.World) {
			w.Begin()
			w.SetLoss("p900", 0.105) // 20 % there and back
			for began := time.Now(); !w.Cached("n1").Status.Nodes[agents+899].Loss.IsLossy(); w.Advance(30 * time.Second) {
				if time.Since(began) >= 10*time.Minute {
					t.Fatalf("with %d agents, the check says %q after 10 min, want the loss", agents, w.Cached("n1").Text())
				}
			}
		})
	}
}
