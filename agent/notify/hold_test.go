package notify_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/notify/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/sim"
)

// These stories say when an alarm is due. Each condition of isConfirmed is needed by one of them, or by a story nearby.

// withChannel plays a story in which only n1 has a channel.
func withChannel(t *testing.T, o sim.Options, c sim.Channel, story func(w *sim.World, phone *sim.Service)) {
	sim.Run(t, o, func(w *sim.World) {
		c.Name = "phone"
		phone := w.AddChannel(c, "n1")
		w.SetCheck("n1", awa.CheckOK)
		for i := range o.Ports {
			w.DropPing(fmt.Sprint("t", i+1), true)
		}
		w.Begin()
		story(w, phone)
	})
}

func TestSure_oneSweepIsNoAlarm(t *testing.T) {
	withChannel(t, sim.Options{Agents: 1}, sim.Channel{}, func(w *sim.World, phone *sim.Service) {
		w.FillDisk("n1", true)
		w.Advance(5 * time.Second)
		w.FillDisk("n1", false)
		phone.Want(time.Minute)
	})
}

func TestSure_flappingWaitsForAfter(t *testing.T) {
	withChannel(t, sim.Options{Agents: 3}, sim.Channel{After: 5 * time.Minute}, func(w *sim.World, phone *sim.Service) {
		flap := func() {
			for range 10 {
				w.Kill("n3")
				w.Advance(10 * time.Second)
				w.Start("n3")
				w.Advance(20 * time.Second)
			}
		}
		flap()
		phone.Want(0)
		flap()
		phone.Want(0, "n1: "+say.Flapping.Headline("n3")+" *")
	})
}

func TestSure_afterCountsOnlyCriticalTime(t *testing.T) {
	pager := sim.Channel{After: time.Minute, Routes: config.Routes{{CriticalOnly: true}}}
	withChannel(t, sim.Options{Agents: 3}, pager, func(w *sim.World, phone *sim.Service) {
		w.Block("n1", "n3", true)
		w.Advance(2 * time.Minute)
		w.PowerOff("n3")
		phone.Want(45 * time.Second)
		phone.Want(time.Minute, "n1: "+say.Offline("n3")+" *")
	})
}

// Ports that were added at different times fall silent one after the other.
func TestSure_cutOfPortsIsOneAlarm(t *testing.T) {
	for delay := time.Duration(0); delay < 30*time.Second; delay += 3 * time.Second {
		withChannel(t, sim.Options{Agents: 1, Ports: 4}, sim.Channel{}, func(w *sim.World, phone *sim.Service) {
			w.SetListed("t1", false)
			w.Advance(20 * time.Second)
			w.SetListed("t1", true)
			w.Advance(time.Minute + delay)
			w.PowerOff("t1", "t2", "t3", "t4")
			phone.Want(2*time.Minute, "n1: *cut off* / No answer from t1-t4. *")
		})
	}
}

func TestSure_deathInPairDoesNotWait(t *testing.T) {
	withChannel(t, sim.Options{Agents: 2}, sim.Channel{}, func(w *sim.World, phone *sim.Service) {
		w.PowerOff("n2")
		phone.Want(30*time.Second, "n1: "+say.Offline("n2")+" *")
	})
}

// briefCut cuts n1 off from some agents, too briefly for an alarm.
func briefCut(w *sim.World, from ...string) {
	for _, name := range from {
		w.SetLink(name, false)
	}
	w.Advance(10 * time.Second)
	for _, name := range from {
		w.SetLink(name, true)
	}
}

func TestSure_returnOfOthersDelaysNoCheck(t *testing.T) {
	withChannel(t, sim.Options{Agents: 3}, sim.Channel{}, func(w *sim.World, phone *sim.Service) {
		briefCut(w, "n2", "n3")
		w.FillDisk("n1", true)
		phone.Want(15*time.Second, "n1: "+say.DiskFull.Headline("n1")+" *")
	})
}

func TestSure_returnOfOthersDelaysNoOldAlarm(t *testing.T) {
	withChannel(t, sim.Options{Agents: 3}, sim.Channel{After: time.Minute}, func(w *sim.World, phone *sim.Service) {
		w.SetLink("n2", false)
		w.PowerOff("n3")
		w.Advance(55 * time.Second)
		w.SetLink("n2", true)
		phone.Want(18*time.Second, "n1: "+say.Offline("n3")+" *")
	})
}

func TestSure_returnOfOthersDelaysNoEarlierDeath(t *testing.T) {
	withChannel(t, sim.Options{Agents: 4}, sim.Channel{}, func(w *sim.World, phone *sim.Service) {
		w.SetService("phone", sim.Refuses)
		w.PowerOff("n4")
		w.Advance(40 * time.Second)
		briefCut(w, "n2", "n3")
		w.SetService("phone", sim.Accepts)
		phone.Want(15*time.Second, "n1: "+say.Offline("n4")+" *")
	})
}

// The alarm didn't get through, and n3 returns a little after n2.
func TestSure_stragglerIsNoAlarm(t *testing.T) {
	for lasted := time.Minute; lasted < 2*time.Minute; lasted += 10 * time.Second {
		withChannel(t, sim.Options{Agents: 3}, sim.Channel{}, func(w *sim.World, phone *sim.Service) {
			w.SetLink("n1", false)
			w.SetLink("n3", false)
			w.Advance(lasted)
			w.SetLink("n1", true)
			w.Advance(15 * time.Second)
			w.SetLink("n3", true)
			for _, message := range phone.Take(time.Minute) {
				if strings.Contains(message.Title, say.Offline("")) {
					t.Errorf("after a cut of %v, the phone gets %s", lasted, message)
				}
			}
		})
	}
}

func TestRecovery_waitsAtMost10Minutes(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 2}, func(w *sim.World) {
		phone := w.AddChannel(sim.Channel{Name: "phone"}, "n1")
		w.Begin()
		for _, within := range []time.Duration{14 * time.Minute, 10 * time.Minute} {
			w.Hang("n2")
			phone.Want(40*time.Second, "*"+say.Offline("n2")+"*")
			w.Resume("n2")
			phone.Want(within, "*n2 *")
		}
	})
}

func TestSingleAgent_oneOfSixPortsDies(t *testing.T) {
	for delay := time.Duration(0); delay < 30*time.Second; delay += 7 * time.Second {
		sim.Run(t, sim.Options{Agents: 1, Ports: 6}, func(w *sim.World) {
			phone := w.AddChannel(sim.Channel{Name: "phone"})
			for _, name := range w.Names()[1:] {
				w.DropPing(name, true)
			}
			w.Begin()
			w.Advance(time.Minute + delay)
			w.PowerOff("t3")
			for i := range 30 {
				w.Advance(3 * time.Second)
				if text := w.Cached("n1").Text() + w.Check("n1", sim.Usual, "t3").Text(); strings.Contains(text, "cut off") {
					t.Errorf("after %d s, a check says %q", 3*i, text)
				}
			}
			phone.Want(0, "n1: "+say.Offline("t3")+" / "+say.NoAnswer.Sentence()+". *")
		})
	}
}

// A warning has arrived although its attempt failed. The check turns critical again just when a reminder is due.
func TestReminder_doesNotOvertakeAnEscalation(t *testing.T) {
	for seconds := 70; seconds < 100; seconds += 3 {
		sim.Run(t, sim.Options{Agents: 1}, func(w *sim.World) {
			p := w.AddChannel(sim.Channel{Name: "phone", Repeat: time.Minute})
			w.Judge()
			w.Begin()
			w.SetCheck("n1", awa.CheckCritical)
			w.Advance(soon)
			w.SetService(p.Name, sim.FailsAfterDelivery)
			w.SetCheck("n1", awa.CheckWarning)
			w.Advance(time.Duration(seconds) * time.Second)
			w.SetCheck("n1", awa.CheckCritical)
			w.Advance(time.Minute)
		})
	}
}
