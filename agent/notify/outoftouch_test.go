package notify_test

import (
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
)

// Stories in which an agent doesn't know what another one has sent.

// wantEnded checks that the last message that names a node, as a change or as open, ends its alarm.
func wantEnded(t *testing.T, all []sim.Arrival, node string) {
	t.Helper()
	for _, a := range slices.Backward(all) {
		for _, e := range slices.Concat(a.Open, a.Events) {
			if e.Node != node {
				continue
			}
			if e.Severity != awa.SeverityOK {
				t.Errorf("the last message about %s has %q, want an end: %s", node, sim.EventsText(e), a)
			}
			return
		}
	}
	t.Errorf("no message is about %s, want an end", node)
}

// n2 knows only of the first alarm. People have been told of its end, so they need another.
func TestOutOfTouch_problemReturnsAfterAnUnknownEnd(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 5}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone"}, "n1", "n2")
		w.Begin()
		w.SetCheck("n3", awa.CheckCritical)
		p.Want(time.Minute, "n1: The raid check on n3 is critical / *")
		w.Stop("n2", awa.StopReboot)
		w.SetCheck("n3", awa.CheckOK)
		p.Want(time.Minute, "n1: The raid check on n3 is OK again *")
		w.Stop("n1", awa.StopReboot)
		w.SetCheck("n3", awa.CheckCritical)
		w.Start("n2")
		p.Want(time.Minute, "n2: The raid check on n3 is critical / *")
	})
}

// n2 can't learn that n1 has ended the alarm, but sees that the problem is over.
func TestOutOfTouch_endedAlarmIsNotNamedAsOpen(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
		script := w.AddChannel(sim.Channel{Name: "script", IsScript: true}, "n1", "n2")
		w.Begin()
		w.SetCheck("n3", awa.CheckCritical)
		script.Want(time.Minute, "n1: The raid check on n3 is critical / *")
		w.Block("n2", "n1", true)
		w.SetCheck("n3", awa.CheckOK)
		all := script.Want(time.Minute, "n1: The raid check on n3 is OK again *", "n2: n2 can't reach n1 / *")
		wantEnded(t, all, "n3")
	})
}

// Behind a cut line, n2 names an alarm as open that n1 has ended. Its attempts seem to fail, but they arrive.
func TestOutOfTouch_alarmInAFailedAttemptEndsAgain(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Pings: 2}, func(w *sim.World) {
		script := w.AddChannel(sim.Channel{Name: "script", IsScript: true}, "n1", "n2")
		w.Label("site", "b", "n2", "p2")
		w.Begin()
		w.PowerOff("p1")
		script.Want(time.Minute, "n1: p1 is offline / *")
		w.SetService(script.Name, sim.FailsAfterDelivery, "n2")
		w.CutSites(true)
		w.PowerOn("p1")
		w.Advance(2 * time.Minute)
		w.CutSites(false)
		w.SetService(script.Name, sim.Accepts)
		wantEnded(t, script.Take(5*time.Minute), "p1")
	})
}

// A message of n2 waits for its link, and names an alarm as open that n1 ends meanwhile.
func TestOutOfTouch_alarmInALateMessageEndsAgain(t *testing.T) {
	for delay := 2 * time.Second; delay <= 14*time.Second; delay += 2 * time.Second {
		sim.Run(t, sim.Options{Agents: 3, Pings: 1}, func(w *sim.World) {
			script := w.AddChannel(sim.Channel{Name: "script", IsScript: true}, "n1", "n2")
			w.Begin()
			w.PowerOff("p1")
			script.Want(time.Minute, "n1: p1 is offline / *")
			w.SetLink("n2", false)
			w.Advance(delay)
			w.PowerOn("p1")
			w.Advance(15 * time.Second)
			w.SetLink("n2", true)
			wantEnded(t, script.Take(2*time.Minute), "p1")
		})
	}
}

// No agent can fetch the ledger of an outbound-only one, so none learns that it has named an alarm after its end.
func TestOutboundOnlyAgentEndsWhatItHasRepeated(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4, OutboundOnly: 1, Pings: 2}, func(w *sim.World) {
		w.Label("site", "a", "n1", "p1")
		w.Label("site", "b", "n2", "n3", "n4", "p2")
		w.AddChannel(sim.Channel{Name: "script", IsScript: true}, "n1", "n2", "n4")
		w.Judge()
		w.Begin()
		w.CutSites(true)
		w.PowerOff("p1") // both sides raise it
		w.Advance(2 * time.Minute)
		w.Block("n4", "n2", true)
		w.PowerOn("p1") // n1 ends it between the next two messages
		w.Advance(20 * time.Second)
		w.PowerOff("p2") // n2 and later n4 send that, and name p1 as open
		w.Advance(2 * time.Minute)
		w.Block("n4", "n2", false)
		w.CutSites(false)
		w.PowerOn("p2")
		w.Finish()
	})
}
