package watch

import (
	"fmt"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// What counts as flapping.
const (
	// A node is flapping if it changes more than flapMost times within flapWindow.
	flapWindow = 10 * time.Minute
	flapMost   = 5
	// flapSettled is how long a verdict must stay the same for flapping to end.
	flapSettled = 5 * time.Minute
)

// flaps are the last changes of a node.
type flaps struct {
	changes []time.Time // within flapWindow of the latest, at most awa.MaxFlapping
	since   time.Time   // start of the flapping; zero if not flapping
	away    time.Duration
}

// add counts a change, and returns how many there were in the window.
func (f *flaps) add(at time.Time) int {
	f.changes = slices.DeleteFunc(append(f.changes, at), func(c time.Time) bool { return at.Sub(c) > flapWindow })
	f.changes = f.changes[max(0, len(f.changes)-awa.MaxFlapping):]
	return len(f.changes)
}

func (f *flaps) flapping() bool { return !f.since.IsZero() }

// settled reports whether the node is flapping and has not changed for flapSettled.
func (f *flaps) settled(at time.Time) bool {
	return f.flapping() && at.Sub(f.changes[len(f.changes)-1]) >= flapSettled
}

// change is a difference between a sweep's result and the previous status.
type change struct {
	status *awa.NodeStatus
	event  awa.Event // Kind is "" if the agent is restarting, which raises no alarm
	logged bool      // only log it, because the node is flapping
}

// update records st, whose ping started at the time ping, and fills in its fields from earlier sweeps. It returns
// the changes.
func (g *sighting) update(st *awa.NodeStatus, ping time.Time, o opinion) []change {
	defer g.complete(st)
	if ping.Before(g.ping) { // a newer sweep has already updated it
		if st.Since = g.Since; st.Verdict != g.Verdict {
			st.Since = time.Time{}
		}
		return nil
	}
	at := st.Since
	before := *g
	g.ping, g.until, g.opinion, g.told = ping, at, o, st.Told
	g.stage, g.text = st.Stage, st.Error
	if st.Verdict == awa.Online {
		g.missed = time.Time{}
	} else if g.missed.IsZero() {
		g.missed = ping
	}
	if g.told == 0 {
		g.own = ping
	}
	if g.held.IsZero() {
		g.held = at
	}
	if g.told > 0 && st.Verdict == awa.Online && g.Goodbye != nil && at.Sub(g.Goodbye.At).Abs() > 2*awa.RestartGrace {
		g.Goodbye = nil // other agents report that it is back
	}
	began, again := at, awa.EventKind("")
	if st.Verdict == awa.Online && st.Told == 0 {
		g.rtt = st.RTT
	}
	if st.Verdict == awa.Online && st.Self != nil {
		began, again = g.answered(st.Self, at)
	}
	switch {
	case st.Verdict != g.Verdict:
		g.Verdict, g.Since, g.held = st.Verdict, at, at
	case again != "":
		g.Since = began
	}
	st.Since = g.Since
	return g.changes(before, st, at, again)
}

// complete fills in the fields of st that come from earlier sweeps.
func (g *sighting) complete(st *awa.NodeStatus) {
	if g.flaps.flapping() {
		st.Flapping = len(g.flaps.changes)
	}
	if st.Verdict == awa.Offline || st.Verdict == awa.Unreachable {
		st.Goodbye = g.Goodbye
	}
}

// answered records a node's answer. If the agent or its server restarted since the previous answer, it returns the
// event kind and the start time, which is never before that answer. Otherwise it returns at and "".
func (g *sighting) answered(self *awa.Self, at time.Time) (began time.Time, again awa.EventKind) {
	began = at
	if g.Instance != "" && self.Instance != "" && self.Instance != g.Instance {
		again = awa.EventRestarted
		if g.Boot != "" && self.Boot != "" && self.Boot != g.Boot {
			again = awa.EventRebooted
		}
	}
	if again != "" {
		// Use only the node's own clock for its uptime, because ours may differ.
		if self.Started > 0 {
			began = at.Add(-max(0, time.Duration(self.Time-self.Started)*time.Second))
		}
		if began.Before(g.online) {
			began = g.online
		}
	}
	if g.Goodbye != nil && g.Goodbye.Instance != self.Instance {
		g.Goodbye = nil
	}
	g.self, g.Instance, g.Boot, g.online = self, self.Instance, self.Boot, at
	return began, again
}

// changes returns the changes to report after an update. before is the sighting before the update.
func (g *sighting) changes(before sighting, st *awa.NodeStatus, at time.Time, again awa.EventKind) []change {
	e := awa.Event{At: at, Kind: awa.EventKind(st.Verdict), NodeID: st.Node.ID, Node: st.Node.Name, Verdict: st.Verdict,
		Before: before.Verdict, Why: g.why(st, again), SeenBy: st.SeenBy}
	if before.Verdict != "" {
		e.Lasted = awa.Seconds(max(0, at.Sub(before.Since)))
	}
	if again != "" {
		e.Kind = again
	}
	changed := before.Verdict != st.Verdict
	switch {
	case !changed && again == "":
		return g.unchanged(st, at)
	case before.Verdict == "":
		return []change{{status: st, event: e}}
	case before.withheld != nil && again != "":
		e.Before, e.Away = awa.Online, awa.Seconds(at.Sub(before.withheld.At))
		e.Lasted = before.withheld.Lasted
		g.withheld = nil
	case before.withheld != nil: // it was away, but did not restart
		g.withheld = nil
		return append([]change{{status: st, event: *before.withheld}}, g.count(st, e)...)
	case again != "" && !changed && !before.online.IsZero():
		e.Away = awa.Seconds(max(0, g.Since.Sub(before.online)))
	case changed && before.Verdict == awa.Online && g.Goodbye.Restarting(at):
		g.withheld = &e
		return []change{{status: st}}
	}
	return g.count(st, e)
}

// count counts e toward flapping and returns the changes to report. While the node is flapping, e is only logged.
func (g *sighting) count(st *awa.NodeStatus, e awa.Event) []change {
	n := g.flaps.add(e.At)
	if g.flaps.flapping() {
		g.flaps.away += time.Duration(e.Away)
		if e.Before != awa.Online {
			g.flaps.away += time.Duration(e.Lasted)
		}
		return []change{{st, e, true}}
	}
	if n <= flapMost {
		return []change{{status: st, event: e}}
	}
	all := []change{{st, e, true}}
	g.flaps.since = e.At
	e.Kind = awa.EventFlapping
	last := string(e.Verdict)
	if e.Why != "" {
		last += ": " + e.Why
	}
	e.Why = fmt.Sprintf("%d changes in %d minutes, the last to %s", n, int(flapWindow.Minutes()), last)
	return append(all, change{status: st, event: e})
}

// unchanged returns the changes to report for a node whose verdict is the same: a withheld event, or the end of
// flapping.
func (g *sighting) unchanged(st *awa.NodeStatus, at time.Time) []change {
	switch {
	case g.withheld != nil && !g.Goodbye.Restarting(at):
		e := *g.withheld
		g.withheld = nil
		return g.count(st, e)
	case g.flaps.settled(at):
		e := awa.Event{At: at, Kind: awa.EventSettled, NodeID: st.Node.ID, Node: st.Node.Name, Verdict: st.Verdict,
			Lasted: awa.Seconds(at.Sub(g.flaps.since)), Away: awa.Seconds(g.flaps.away)}
		stood := at.Sub(g.flaps.changes[len(g.flaps.changes)-1])
		if st.Verdict != awa.Online {
			e.Away += awa.Seconds(stood)
		}
		e.Why = fmt.Sprintf("%s for %s", st.Verdict, stood.Round(time.Second))
		g.flaps = flaps{}
		return []change{{status: st, event: e}}
	}
	return nil
}

// why returns the Event.Why text for a status.
func (g *sighting) why(st *awa.NodeStatus, again awa.EventKind) string {
	if st.Verdict == awa.Online {
		switch again {
		case awa.EventRestarted:
			return "its agent was restarted"
		case awa.EventRebooted:
			return "its server was rebooted"
		}
		return ""
	}
	failure := st.Failure()
	if g.Goodbye != nil && st.Verdict == awa.Offline {
		failure = g.Goodbye.Text("")
	}
	return st.Reason(failure)
}

// report has the sightings saved, logs changes, and passes their events to Config.Events.
func (w *Watcher) report(changes []change) {
	select {
	case w.news <- struct{}{}:
	default:
	}
	w.log(changes)
	var events []awa.Event
	for _, c := range changes {
		if c.event.Kind != "" && !c.logged {
			events = append(events, c.event)
		}
	}
	if len(events) > 0 {
		w.cfg.Events(events)
	}
}
