//go:build system

package faults

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

const (
	// alarmWithin is the promise: a node that has been dead for this long has an alarm.
	alarmWithin = time.Minute
	// shortly is how old the state in a message can be: a sweep to see it, two to confirm it, and the delivery.
	shortly = 30 * time.Second
	// blur is the error of a stated duration, since each end of an outage is seen up to a sweep late.
	// An agent can also miss a return that is shorter.
	blur = 15 * time.Second
	// lateMost is how long after its end an outage can be reported, if its alarm could not be delivered.
	lateMost = 3 * time.Minute

	// A node with flapOutages outages within flapWindow is flapping. Its returns count only if they last flapReturn.
	flapOutages = 3
	flapWindow  = 10 * time.Minute
	flapReturn  = time.Minute
)

// compare checks all messages against the truth: no message is false, and each long outage had its alarm.
// It returns the number of outages that needed an alarm.
func (r *receiver) compare() (outages int) {
	r.t.Helper()
	messages := r.all()
	claims := 0
	for _, m := range messages {
		for _, c := range m.claims() {
			claims++
			if err := r.verify(c, m); err != nil {
				r.t.Errorf("a false message: %v: %v", err, m)
			}
		}
	}
	for _, a := range r.c.agents {
		for _, down := range r.truth.down(a.host) {
			if !r.needsAlarm(down) {
				continue
			}
			outages++
			due := down.from.Add(min(testaid.Stretch(alarmWithin), down.length()))
			if !r.hasAlarm(a, due) {
				r.t.Errorf("%s died at %s, and had no alarm at %s", a.name, down.from.Format(clockFormat),
					due.Format(clockFormat))
			}
		}
	}
	fmt.Printf("%s: compared with the truth: %d messages, %d claims about nodes, %d outages of a minute.\n",
		r.t.Name(), len(messages), claims, outages)
	return outages
}

// verify returns an error if a claim was false when its message arrived.
func (r *receiver) verify(c claim, m message) error {
	node := r.hostOf(func(a *agent) bool { return a.name == c.node })
	viewer := r.hostOf(func(a *agent) bool { return a.name == c.viewer || c.viewer == "" && a.host.addr == m.source })
	if node == nil { // a node without an agent is a closed port
		if c.state != isAway {
			return fmt.Errorf("%s has never been online", c.node)
		}
		return nil
	}
	away := r.truth.away(node, viewer)
	recently := span{m.arrived.Add(-testaid.Stretch(shortly)), m.arrived}
	isMissed := func(a *agent) bool { return slices.ContainsFunc(r.truth.away(a.host, viewer), recently.overlaps) }
	before := r.alarms(m.arrived.Add(-time.Nanosecond))[subject{node: c.node}]
	switch {
	case c.state == isCutOff && !slices.ContainsFunc(r.c.agents, isMissed):
		return errors.New("its sender reached all agents")
	case c.state == isAway && !slices.ContainsFunc(away, recently.overlaps):
		return fmt.Errorf("%s was not away from its sender", c.node)
	case c.state == isBack && slices.ContainsFunc(r.truth.down(node), recently.within):
		return fmt.Errorf("%s was not running", c.node)
	case before.Cause == cutOffCause: // its duration is that of the others' absence
	case c.most > 0 && !c.fits(away, m.arrived):
		return fmt.Errorf("%s had no outage of %v, only %v", c.node, c.least, away)
	}
	return nil
}

// hostOf returns the host of the first matching agent, or nil.
func (r *receiver) hostOf(matches func(*agent) bool) *host {
	i := slices.IndexFunc(r.c.agents, matches)
	if i < 0 {
		return nil
	}
	return r.c.agents[i].host
}

// fits reports whether the stated duration is that of a recent outage, or of several with short returns between them.
// The last outage can be older, because agents delay the end of a problem that came back.
func (c claim) fits(away []span, arrived time.Time) bool {
	tolerance := testaid.Stretch(blur)
	missed := tolerance
	if flaps(away, arrived) {
		missed = max(missed, flapReturn)
	}
	wasNoticed := func(s span) bool { return s.length() > blur && s.to.Before(arrived) }
	for last, end := range away {
		isOutdated := arrived.Sub(end.to) > lateMost && slices.ContainsFunc(away[last+1:], wasNoticed)
		if end.to.After(arrived) || isOutdated {
			continue
		}
		for first := last; first >= 0; first-- {
			lasted := end.to.Sub(away[first].from)
			if lasted >= c.least-tolerance && lasted <= c.most+tolerance {
				return true
			}
			if first > 0 && away[first].from.Sub(away[first-1].to) > missed {
				break
			}
		}
	}
	return false
}

// flaps reports whether a node with these outages can count as flapping at a time.
func flaps(away []span, at time.Time) bool {
	window := span{at.Add(-flapWindow), at}
	outages := 0
	for _, s := range away {
		if s.overlaps(window) {
			outages++
		}
	}
	return outages >= flapOutages
}

// needsAlarm reports whether an outage lasted a minute in which some agent with the script could send.
func (r *receiver) needsAlarm(down span) bool {
	minute := span{down.from, down.from.Add(alarmWithin)}
	canSend := func(a *agent) bool { return !slices.ContainsFunc(r.truth.mute(a.host, r.host), minute.overlaps) }
	return minute.within(down) && slices.ContainsFunc(r.scripted, canSend)
}

// subject is what an alarm is about: a node, or a health code of an agent or of the cluster.
type subject struct{ node, code string }

// alarms returns the script's alarms that were open at a time.
func (r *receiver) alarms(at time.Time) map[subject]messageEvent {
	open := map[subject]messageEvent{}
	for _, m := range r.all() {
		if m.arrived.After(at) {
			break
		}
		for _, e := range m.events {
			about := subject{e.Node, e.Code}
			open[about] = e
			if e.Severity == "ok" {
				delete(open, about)
			}
		}
	}
	return open
}

// hasAlarm reports whether a critical alarm covered a dead agent at a time: its own, or that of a minority.
func (r *receiver) hasAlarm(a *agent, at time.Time) bool {
	for about, e := range r.alarms(at) {
		if e.Severity == "critical" && (about == subject{node: a.name} || e.Cause == cutOffCause) {
			return true
		}
	}
	return false
}

// awaitAlarm waits until the script has a critical alarm for each agent.
func (r *receiver) awaitAlarm(agents ...*agent) {
	r.t.Helper()
	testaid.Await(r.t, alarmWithin, func() error {
		for _, a := range agents {
			if !r.hasAlarm(a, time.Now()) {
				return errors.New("there is no alarm for " + a.name)
			}
		}
		return nil
	})
}

// awaitAllClear waits until the script's alarms have ended.
func (r *receiver) awaitAllClear() {
	r.t.Helper()
	r.awaitClearExcept(2*alarmWithin, func(messageEvent) bool { return false })
}

// awaitClearExcept waits until only alarms are open that may stay. A flapping warning lasts for five stable minutes,
// and SET_ASIDE until you remove the file, so these always may.
func (r *receiver) awaitClearExcept(within time.Duration, mayStay func(messageEvent) bool) {
	r.t.Helper()
	testaid.Await(r.t, within, func() error {
		open := r.alarms(time.Now())
		maps.DeleteFunc(open, func(_ subject, e messageEvent) bool {
			return e.Event == "flapping" || e.Code == string(awa.SetAside) || mayStay(e)
		})
		if len(open) > 0 {
			return fmt.Errorf("these alarms have not ended: %+v", slices.Collect(maps.Values(open)))
		}
		return nil
	})
}

// String returns the start and the length of a span.
func (s span) String() string {
	return fmt.Sprintf("%v from %s", s.length().Round(time.Second), s.from.Format(clockFormat))
}
