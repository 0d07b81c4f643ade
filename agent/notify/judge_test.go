package notify

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"are-we-alive/agent/notify/delivery"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// judge compares what the services of a world get with the truth. Its methods run with world.mu held.
type judge struct {
	*world
	history  []moment // one for each second
	counts   counts
	received map[topic]*received
	// problems has the time since which check_awa has shown each problem on each agent.
	problems map[shownProblem]time.Time
	goodbyes map[path]goodbye
	// incidents has those that would be open if a service were PagerDuty, by id.
	incidents map[*service]map[string]incident
	// crashes has the last sender of each.
	crashes   map[toldCrash]*server
	hasFailed bool // only the first one is reported, because the rest follow from it
}

// incident is the last text of an open incident.
type incident struct {
	delivery.Text
	by *server
}

// counts has the statistics of a run, by description.
type counts map[string]int

const (
	allEvents      = "events compared with the truth"
	repeatedEvents = "events that told people nothing new"
)

// moment is the truth in one second.
type moment struct {
	servers map[*server]server
	blocked map[path]bool
}

func (m moment) reaches(from, to *server) bool {
	a, b := m.servers[from], m.servers[to]
	isConnected := a.linked && b.powered && b.linked && !m.blocked[path{from, to}]
	return from == to || isConnected
}

func (m moment) works(s *server) bool {
	copied := m.servers[s]
	return copied.works()
}

func (m moment) answers(from, to *server) bool { return m.reaches(from, to) && m.works(to) }

func (m moment) isUnchecked(s *server) bool { return m.servers[s].symptom == awa.CauseCantPing }

// topic is a subject on one service.
type topic struct {
	service *service
	name    string
	code    awa.HealthCode
	peer    string
}

func topicOf(s *service, e Event) topic { return topic{s, e.Node, e.Code, e.Peer} }

// received is what a service has received about a topic.
type received struct {
	last     Event
	by       *server
	at       time.Time
	wasLate  bool      // the message waited for the link, and other messages overtook it
	alarmAt  time.Time // of the last alarm
	alarmBy  *server
	repeated time.Time // the last alarm or reminder
}

// record stores an event of a message as the latest one.
func (t *received) record(e Event, d arrival) {
	t.last = e
	t.by = d.from
	t.at = d.arrived
	t.wasLate = d.arrived.After(d.composed)
}

// shownProblem is a problem that check_awa shows on an agent.
type shownProblem struct {
	agent    *server
	name     string
	code     awa.HealthCode
	peer     string
	back     int64 // of a crash
	critical bool
}

type goodbye struct {
	at    time.Time
	grace time.Duration
}

func newJudge(w *world) *judge {
	j := &judge{world: w, counts: counts{}, received: map[topic]*received{}, problems: map[shownProblem]time.Time{},
		goodbyes: map[path]goodbye{}}
	j.incidents = map[*service]map[string]incident{}
	j.crashes = map[toldCrash]*server{}
	excused := map[*service]time.Time{}
	w.everySecond = func() {
		j.record()
		j.followProblems()
		for _, s := range w.services {
			if j.isExcused(s) {
				excused[s] = time.Now()
			}
			j.checkSent(s, excused[s])
		}
	}
	for _, s := range w.services {
		s.delivered = func(d arrival) { j.checkMessage(s, d) }
	}
	return j
}

func (j *judge) fail(format string, args ...any) {
	if !j.hasFailed {
		j.hasFailed = true
		j.logf("WRONG: "+format, args...)
		j.t.Errorf("after %v: %s", time.Since(j.began), fmt.Sprintf(format, args...))
	}
}

func (j *judge) record() {
	m := moment{servers: map[*server]server{}, blocked: maps.Clone(j.blocked)}
	for _, s := range j.servers {
		m.servers[s] = *s
	}
	j.history = append(j.history, m)
}

// during returns the moments of a period.
func (j *judge) during(from, to time.Time) []moment {
	index := func(t time.Time) int { return max(0, min(int(t.Sub(j.began).Seconds()), len(j.history))) }
	return j.history[index(from):max(index(from), index(to.Add(time.Second)))]
}

// recordGoodbye records the agents that got a goodbye.
func (j *judge) recordGoodbye(s *server, why awa.StopReason, told []*server) {
	j.mu.Lock()
	defer j.mu.Unlock()
	graces := map[awa.StopReason]time.Duration{awa.StopRestart: awa.RestartGrace, awa.StopReboot: awa.RebootGrace}
	for _, o := range told {
		j.goodbyes[path{s, o}] = goodbye{time.Now(), graces[why]}
	}
}

// followProblems updates j.problems from the findings of each running agent.
func (j *judge) followProblems() {
	now := map[shownProblem]time.Time{}
	for _, s := range j.agents() {
		if !s.works() {
			continue
		}
		for _, f := range s.agent.findings {
			if f.Severity == awa.SeverityOK || f.Maintained || f.IsFlapping() || !f.Grace.IsZero() || f.Code == awa.NotNotified {
				continue
			}
			if f.IsNotChecked() {
				f.Verdict, f.Code = "", notChecked
			}
			if f.Verdict != "" && j.answers(s, j.named(f.Name())) { // check_awa pings now, and a sweep can miss a blink
				continue
			}
			for _, critical := range []bool{false, f.Severity == awa.SeverityCritical} {
				key := shownProblem{agent: s, name: f.Name(), code: f.Code, peer: peerOf(f), critical: critical}
				if f.Cause == diagnosis.Crashed {
					key.back = f.Since.Unix()
				}
				now[key] = time.Now()
				if since, ok := j.problems[key]; ok {
					now[key] = since
				}
			}
		}
	}
	j.problems = now
}

// isExcused reports whether an agent has NOT_NOTIFIED because of a service.
func (j *judge) isExcused(s *service) bool {
	return slices.ContainsFunc(j.agents(), func(a *server) bool {
		if !a.works() || !slices.Contains(a.channels, s) {
			return false
		}
		_, why, _ := a.agent.dispatcher.notifier(s.name).status()
		return why != ""
	})
}

// sweepLag is how much later than check_awa a background sweep can see a problem.
const sweepLag = 6 * time.Second

// checkSent checks the rule: what check_awa has called a problem for a minute has been sent. excused is when NOT_NOTIFIED
// was last active.
func (j *judge) checkSent(s *service, excused time.Time) {
	for p, since := range j.problems {
		if !slices.Contains(p.agent.channels, s) || !j.isFor(s, p.name, p.peer, p.critical) {
			continue
		}
		due := since.Add(time.Minute - sweepLag + s.options.after)
		if time.Now().Before(due) {
			continue
		}
		if time.Since(due) < time.Second {
			j.counts["problems that lasted a minute on an agent with the channel"]++
		}
		t := j.received[topic{s, p.name, p.code, p.peer}]
		if t == nil {
			t = &received{}
		}
		warningSuffices := t.last.Severity == awa.SeverityWarning && !p.critical
		isOpen := t.last.Severity == awa.SeverityCritical || warningSuffices
		switch {
		case time.Since(excused) < time.Minute: // NOT_NOTIFIED was active
		case p.back != 0 && j.knowsCrash(s, p.name, p.back):
		case p.back == 0 && isOpen:
			j.checkReminded(s, p, since, t)
		case j.hadTrouble(s, p.agent): // NOT_NOTIFIED will follow
		case time.Since(s.slowUntil) < sweepLag: // the next message follows the next sweep
		case t.by != nil && t.by != p.agent && j.wasOutOfTouch(p.agent, t): // the other agent's view was sent last
		case t.at.After(since) && (t.by != p.agent || t.wasLate) && time.Since(t.at) < time.Minute:
			// Another agent's message, or a late one, has just replaced the alarm.
		default:
			j.fail("%s has had the problem %s %s for %v (critical: %v), and %s was not told", p.agent.node.Name, p.name,
				p.code, time.Since(since), p.critical, s.name)
		}
	}
	j.checkDeathsSent(s, excused)
}

// isFor reports whether a service is meant to get a problem of the named node, or of the list if the name is "". peer is
// the other end of a path, or "".
func (j *judge) isFor(s *service, name, peer string, critical bool) bool {
	if peer != "" && j.isFor(s, peer, "", critical) {
		return true
	}
	for _, r := range s.options.routes {
		rack, isLimited := r.Labels["rack"]
		isItsNode := name == "" || !isLimited || j.named(name).node.Labels["rack"] == rack
		if isItsNode && (critical || !r.CriticalOnly) {
			return true
		}
	}
	return len(s.options.routes) == 0
}

// checkRoute checks that an event is meant for a service. An event that follows an alarm always is, even if the sender
// only suspects that the alarm was sent.
func (j *judge) checkRoute(s *service, d arrival, e Event, before *received) {
	followsAlarm := before.last.Severity != awa.SeverityOK || before.last.Kind == awa.EventMaintenance
	missedEnd := !before.alarmAt.IsZero() && before.by != d.from
	switch {
	case !j.isFor(s, e.Node, e.Peer, true):
		j.fail("%s got %q, but not that node", s.name, eventsText([]Event{e}))
	case j.isFor(s, e.Node, e.Peer, e.Severity == awa.SeverityCritical):
	case followsAlarm, missedEnd, d.Again:
		j.counts["events that followed an alarm to a channel for critical problems"]++
	default:
		j.fail("%s got %q, but only critical problems", s.name, eventsText([]Event{e}))
	}
}

// hadTrouble reports whether an agent was without a link in the last minute, or an attempt is under way or has just
// failed. NOT_NOTIFIED follows if that lasts. If the sender died meanwhile, the next agent starts again.
func (j *judge) hadTrouble(s *service, agent *server) bool {
	unlinked := func(m moment) bool { return !m.servers[agent].linked }
	if slices.ContainsFunc(j.during(time.Now().Add(-time.Minute), time.Now()), unlinked) {
		return true
	}
	return slices.ContainsFunc(j.agents(), func(a *server) bool {
		if time.Since(s.failedAt[a]) < time.Minute && (!a.works() || a.agent.started.After(s.failedAt[a])) {
			return true
		}
		if !a.works() || !slices.Contains(a.channels, s) {
			return false
		}
		c, _, _ := a.agent.dispatcher.notifier(s.name).status()
		return c.State == awa.ChannelSending
	})
}

// wasOutOfTouch reports whether an agent can't have learned of another agent's message, which followed an alarm.
func (j *judge) wasOutOfTouch(agent *server, t *received) bool {
	inTouch := 0
	for _, m := range j.during(t.at, time.Now().Add(-45*time.Second)) {
		inTouch++
		if !m.answers(agent, t.by) || !m.works(agent) {
			inTouch = 0
		}
		if inTouch > 20 {
			return false
		}
	}
	return !t.alarmAt.IsZero()
}

func (j *judge) checkReminded(s *service, p shownProblem, since time.Time, t *received) {
	late := s.options.repeat + time.Minute
	if s.options.repeat > 0 && time.Since(t.repeated) > late && time.Since(since) > late && !j.hadTrouble(s, p.agent) &&
		j.history[len(j.history)-1].answers(p.agent, t.by) && j.wasSteady(late) {
		j.fail("%s was not reminded of %s %s for %v", s.name, p.name, p.code, time.Since(t.repeated))
	}
}

// wasSteady reports whether no agent has failed or returned lately, so that one agent looked after an alarm all the time.
func (j *judge) wasSteady(d time.Duration) bool {
	now := j.history[len(j.history)-1]
	return !slices.ContainsFunc(j.during(time.Now().Add(-d), time.Now()), func(m moment) bool {
		return slices.ContainsFunc(j.agents(), func(a *server) bool {
			return m.works(a) != now.works(a) || m.servers[a].linked != now.servers[a].linked
		})
	})
}

// checkDeathsSent checks the rule without relying on the watcher or the diagnosis: a node that has been dead for a
// minute has an alarm, if an agent with the channel ran all that time and no grace applies.
func (j *judge) checkDeathsSent(s *service, excused time.Time) {
	minute := j.during(time.Now().Add(-time.Minute-s.options.after), time.Now())
	if time.Since(excused) < time.Minute || time.Since(j.began) < 2*time.Minute {
		return
	}
	for _, dead := range j.servers {
		t := j.received[topic{service: s, name: dead.node.Name}]
		hasAlarm := t != nil && t.last.Severity != awa.SeverityOK
		if dead.works() || hasAlarm || !j.isFor(s, dead.node.Name, "", true) {
			continue
		}
		if j.inGrace(dead, time.Minute+s.options.after) {
			continue
		}
		for _, a := range j.agents() {
			isHeld := func(m moment) bool {
				maintained := m.servers[dead].node.InMaintenance(time.Now().Add(-time.Minute - s.options.after))
				return m.works(dead) || !m.works(a) || !m.servers[a].linked || maintained || m.isUnchecked(dead)
			}
			if slices.Contains(a.channels, s) && !slices.ContainsFunc(minute, isHeld) && !j.hadTrouble(s, a) &&
				(t == nil || t.by == a || !j.wasOutOfTouch(a, t)) {
				j.fail("%s has been dead for a minute, and %s has not told %s", dead.node.Name, a.node.Name, s.name)
			}
		}
	}
}

// inGrace reports whether the grace of a node's last goodbye ended less than some time ago. Agents pass a goodbye on. It
// doesn't count if the node has been back for longer than an agent can overlook.
func (j *judge) inGrace(s *server, ago time.Duration) bool {
	return slices.ContainsFunc(j.agents(), func(a *server) bool {
		g := j.goodbyes[path{s, a}]
		if time.Since(g.at) >= g.grace+ago {
			return false
		}
		seen := 0
		for _, m := range j.during(g.at, time.Now()) {
			if m.works(a) && m.answers(a, s) {
				seen++
			}
		}
		return time.Duration(seen)*time.Second < viewAge
	})
}

// checkMessage checks that a message is true, and records it in j.received.
func (j *judge) checkMessage(s *service, d arrival) {
	j.counts["messages"]++
	j.checkText(s, d)
	j.checkIncidents(s, d)
	j.checkCrashes(s, d)
	if last := len(s.inbox) - 2; last >= 0 && len(d.Events) == 0 {
		before := s.inbox[last]
		if len(before.Events) == 0 && before.from == d.from && before.arrived.Equal(d.arrived) {
			j.fail("%s sent two reminders at once to %s", d.Agent, s.name)
		}
	}
	for _, e := range d.Events {
		key := topicOf(s, e)
		if j.received[key] == nil {
			j.received[key] = &received{last: Event{Severity: awa.SeverityOK}}
		}
		t := j.received[key]
		j.counts[allEvents]++
		j.counts["events of the kind "+string(e.Kind)]++
		isAnother := e.Kind == awa.EventRebooted || (e.Cause == string(diagnosis.Crashed) && !e.At.Equal(t.last.At))
		if t.last.Kind == e.Kind && t.last.Cause == e.Cause && t.last.State == e.State && !isAnother {
			j.counts[repeatedEvents]++
		}
		j.checkRoute(s, d, e, t)
		if wrong := j.whatIsFalse(d, e, t); wrong != "" {
			j.fail("%s told %s %q, but %s", d.Agent, s.name, eventsText([]Event{e}), wrong)
		}
		t.record(e, d)
		if e.Severity != awa.SeverityOK {
			t.alarmAt = d.arrived
			t.alarmBy = d.from
			t.repeated = d.arrived
		}
	}
	for _, e := range d.Open {
		t := j.received[topicOf(s, e)]
		if t == nil {
			j.fail("%s is open on %s without an alarm", eventsText([]Event{e}), s.name)
			continue
		}
		if t.last.Severity != e.Severity { // a receiver raises every problem that is listed as open
			t.record(e, d)
		}
		if len(d.Events) == 0 {
			t.repeated = d.arrived
			j.counts["problems in reminders"]++
		}
	}
}

// checkIncidents follows the incidents that a message would open and close.
func (j *judge) checkIncidents(s *service, d arrival) {
	if j.incidents[s] == nil {
		j.incidents[s] = map[string]incident{}
	}
	for _, text := range d.TextsFor(incidentTarget) {
		before := j.incidents[s][text.Incident]
		escalates := before.Severity == awa.SeverityWarning && text.Severity == awa.SeverityCritical
		if escalates && text.Escalates {
			j.counts["incidents that escalated"]++
		}
		if escalates && !text.Escalates && before.by == d.from {
			j.fail("%q doesn't escalate the incident %q on %s", text.Title, before.Title, s.name)
		}
		if text.Severity == awa.SeverityOK {
			delete(j.incidents[s], text.Incident)
		} else {
			j.incidents[s][text.Incident] = incident{text, d.from}
		}
	}
}

// finish waits for the longest pause and for the end of flapping, after all faults were repaired. Then every alarm must
// have ended. Only those about packet loss and unexpected reboots have more time.
func (j *judge) finish() {
	repaired := time.Now()
	j.advance(maxPause + 2*time.Minute)
	j.checkEnded(awa.PacketLoss, awa.UnexpectedReboot)
	j.awaitEnds(awa.PacketLoss, repaired.Add(lossPatience+time.Minute))
	j.checkEnded(awa.UnexpectedReboot)
	j.awaitEnds(awa.UnexpectedReboot, repaired.Add(awa.CrashWarningPeriod+time.Minute))
	j.checkEnded()
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, s := range j.services {
		if j.isExcused(s) {
			j.fail("NOT_NOTIFIED is still active for %s", s.name)
		}
		if len(j.incidents[s]) > 0 {
			j.fail("incidents are still open on %s: %v", s.name, j.incidents[s])
		}
	}
	j.counts["simulated minutes"] += int(time.Since(j.began).Minutes())
}

// checkEnded checks that no alarm is open, except those with some codes.
func (j *judge) checkEnded(except ...awa.HealthCode) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for key, t := range j.received {
		if t.last.Severity != awa.SeverityOK && !slices.Contains(except, key.code) {
			j.fail("the alarm %q has not ended on %s", eventsText([]Event{t.last}), key.service.name)
		}
	}
}
