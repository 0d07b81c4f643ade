package notify

import (
	"maps"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// This part of the judge checks the messages about unexpected reboots and packet loss.

// toldCrash is an unexpected reboot that a service has got.
type toldCrash struct {
	service *service
	name    string
	back    int64
}

// knowsCrash reports whether a service has got a crash of a node, or a later one.
func (j *judge) knowsCrash(s *service, name string, back int64) bool {
	for told := range j.crashes {
		if told.service == s && told.name == name && told.back >= back {
			return true
		}
	}
	return false
}

// checkCrashes checks that a sender tells a crash once, and with the end of its outage. Call it before the message's
// events are recorded.
func (j *judge) checkCrashes(s *service, d arrival) {
	text := d.Title + "\n" + d.Body
	isCrash := func(f diagnosis.Finding) bool { return f.Cause == diagnosis.Crashed }
	isReminded := d.story.reminder && slices.ContainsFunc(d.story.alarms, isCrash)
	if isReminded || slices.ContainsFunc(d.story.open, isCrash) || strings.Contains(text, "no longer a warning") {
		j.fail("%s hears of a crash again: %q", s.name, text)
	}
	for _, e := range d.Events {
		if e.Verdict == awa.Online && e.Severity == awa.SeverityOK {
			j.checkEndTellsCrash(s, d, e)
		}
	}
	for _, e := range d.Events {
		if e.Code != awa.UnexpectedReboot || e.Kind != awa.EventRaised {
			continue
		}
		told := toldCrash{s, e.Node, e.At.Unix()}
		switch earlier := j.crashes[told]; {
		case earlier == nil:
			j.counts["crashes that were told"]++
		case earlier == d.from && !d.Again:
			j.fail("%s told %s twice that %s crashed", d.Agent, s.name, e.Node)
		default:
			j.counts["crashes that were told again"]++
		}
		j.crashes[told] = d.from
	}
}

// checkEndTellsCrash checks that the end of an alarm doesn't just say "is back" if the node has crashed meanwhile.
func (j *judge) checkEndTellsCrash(s *service, d arrival, e Event) {
	n := d.story.status.Nodes[e.NodeID-1]
	t := j.received[topic{service: s, name: e.Node}]
	if t == nil || t.last.Verdict != awa.Offline || t.alarmBy != d.from {
		return
	}
	isWarning := n.Crash.Warns(d.composed) && !n.Node.InMaintenance(d.story.status.SweptAt)
	if !isWarning || n.Crash.Back < t.alarmAt.Unix() || j.knowsCrash(s, e.Node, n.Crash.Back) {
		return
	}
	j.counts["outages that ended with a crash"]++
	if strings.HasPrefix(d.Title, e.Node+" is back") {
		j.fail("%s told %s %q, but it has crashed", d.Agent, s.name, d.Title)
	}
}

// falseOfCrash returns how an event about an unexpected reboot differs from the truth, or "".
func (j *judge) falseOfCrash(d arrival, e Event) string {
	s := j.named(e.Node)
	hasIt := func(m moment) bool {
		crash := m.servers[s].lastCrash
		return crash.Warns(d.composed.Add(-viewAge)) && crash.Back == e.At.Unix()
	}
	lately := j.during(d.composed.Add(-viewAge), d.composed)
	return unless(e.Kind != awa.EventRaised || slices.ContainsFunc(lately, hasIt), "it didn't crash then")
}

// falseOfLoss returns how an event about packet loss differs from the truth, or "".
func (j *judge) falseOfLoss(d arrival, e Event) string {
	s := j.named(e.Node)
	isLossy := func(m moment) bool { return m.servers[s].loss.link }
	isClean := func(m moment) bool { return !isLossy(m) && m.servers[s].loss.from == nil }
	if e.Peer != "" {
		peer := j.named(e.Peer)
		isLossy = func(m moment) bool { return m.servers[s].loss.from == peer || m.servers[peer].loss.from == s }
		isClean = func(m moment) bool { return !isLossy(m) && !m.servers[s].loss.link && !m.servers[peer].loss.link }
	}
	lately := j.during(d.composed.Add(-viewAge), d.composed)
	if e.Kind == awa.EventRaised {
		j.counts["alarms about packet loss"]++
		return unless(slices.ContainsFunc(lately, isLossy), "it loses no packets")
	}
	if kind := d.story.endOf(e).kind(d.Agent); kind == lossMoved || kind == lossUnknown {
		j.counts["alarms about packet loss that ended without saying that it stopped"]++
		return ""
	}
	j.counts["packet loss that stopped"]++
	return unless(slices.ContainsFunc(lately, isClean), "packets are still lost")
}

// awaitEnds waits while a service has an alarm with a code, but not beyond a time.
func (j *judge) awaitEnds(code awa.HealthCode, until time.Time) {
	isOpen := func(t *received) bool { return t.last.Code == code && t.last.Severity != awa.SeverityOK }
	for time.Now().Before(until) {
		j.mu.Lock()
		waits := slices.ContainsFunc(slices.Collect(maps.Values(j.received)), isOpen)
		j.mu.Unlock()
		if !waits {
			return
		}
		j.advance(30 * time.Second)
	}
}
