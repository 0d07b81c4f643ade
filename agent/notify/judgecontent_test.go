package notify

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"are-we-alive/agent/notify/delivery"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// This part of the judge checks that the content of a message is true and well formed.

// viewAge is how old the pings behind a message can be when its sender composes it.
const viewAge = freshFor + 5*time.Second

// whatIsFalse returns how an event differs from the truth, or "".
func (j *judge) whatIsFalse(d arrival, e Event, before *received) string {
	if e.Node == "" {
		return j.falseOfList(d, e)
	}
	s := j.named(e.Node)
	lately := j.during(d.composed.Add(-viewAge), d.composed)
	was := func(holds func(moment) bool) bool { return slices.ContainsFunc(lately, holds) }
	peer := j.named(cmp.Or(e.Peer, e.Node))
	inMaintenance := func(m moment, at time.Time) bool {
		return m.servers[s].node.InMaintenance(at) || m.servers[peer].node.InMaintenance(at)
	}
	maintained := !was(func(m moment) bool { return !inMaintenance(m, d.composed) })
	switch {
	case e.Kind == awa.EventMaintenance:
		return unless(was(func(m moment) bool { return inMaintenance(m, d.composed.Add(-viewAge)) }), "it is not")
	case e.Severity != awa.SeverityOK && maintained:
		return "it is under maintenance"
	case e.Code == awa.UnexpectedReboot:
		return j.falseOfCrash(d, e)
	case e.Code == awa.PacketLoss:
		return j.falseOfLoss(d, e)
	case e.Code == awa.DiskFull:
		return unless(was(func(m moment) bool { return m.servers[s].diskFull == (e.Kind == awa.EventRaised) }), "its disk differs")
	case e.Code == notChecked:
		isTrue := func(m moment) bool { return m.isUnchecked(s) == (e.Kind == awa.EventRaised) }
		return unless(was(isTrue), "the opposite is true")
	case e.Code == "" && !was(func(m moment) bool { return !m.isUnchecked(s) }):
		return "it is not checked"
	case e.Code == "CHECK:raid":
		want := awa.CheckOK
		if e.Kind == awa.EventRaised {
			want = e.State
		}
		return unless(was(func(m moment) bool { return m.servers[s].check == want }), "its check has another state")
	case e.Code != "":
		return ""
	case e.Verdict == awa.Online && !was(func(m moment) bool { return j.mayCallOnline(m, d.from, s, before) }):
		return "it doesn't answer"
	case e.Verdict == awa.Online:
		return j.falseOfDuration(d, e, before)
	}
	g := j.goodbyes[path{s, d.from}]
	staysAway := !slices.ContainsFunc(j.during(g.at.Add(time.Second), d.composed), func(m moment) bool { return m.works(s) })
	if d.composed.Sub(g.at) < g.grace && d.composed.Sub(g.at) > viewAge && staysAway && d.from.agent.started.Before(g.at) &&
		g.at.Sub(d.from.agent.started) > viewAge && before.last.Severity == awa.SeverityOK && j.heardGoodbye(d.from, s, g) {
		return "it announced that, and its grace lasts"
	}
	fits := func(m moment) bool { return fitsCause(m, d.from, s, diagnosis.Cause(e.Cause)) }
	return unless(was(fits), "its cause is not "+e.Cause)
}

// mayCallOnline reports whether an agent has a reason to call a node online. For a node without an agent, another agent's
// word is one, but it doesn't end the agent's own alarm that it can't reach the node.
func (j *judge) mayCallOnline(m moment, from, s *server, before *received) bool {
	endsOwnAlarm := before.by == from && before.last.Verdict == awa.Unreachable
	if s.hasAgent || endsOwnAlarm {
		return m.answers(from, s)
	}
	return slices.ContainsFunc(j.agents(), func(a *server) bool { return m.answers(from, a) && m.answers(a, s) })
}

// heardGoodbye reports whether an agent saw a node online when it said goodbye, and so took note of that.
func (j *judge) heardGoodbye(agent, s *server, g goodbye) bool {
	return !slices.ContainsFunc(j.during(g.at.Add(-viewAge), g.at.Add(-time.Second)), func(m moment) bool {
		return !m.answers(agent, s) || !m.works(agent)
	})
}

// fitsCause reports whether a node fails in the way that a cause describes.
func fitsCause(m moment, from, s *server, cause diagnosis.Cause) bool {
	switch cause {
	case diagnosis.AgentDown, diagnosis.PortClosed, diagnosis.Stopped, diagnosis.RestartFailed:
		return m.reaches(from, s) && !m.servers[s].running
	case diagnosis.Hung:
		return m.reaches(from, s) && m.servers[s].hung
	case diagnosis.NoAnswer, diagnosis.RebootOverdue, diagnosis.StoppedSilent:
		return !m.reaches(from, s)
	}
	return !m.answers(from, s)
}

func (j *judge) falseOfList(d arrival, e Event) string {
	lacksMajority := func(m moment) bool {
		alive := slices.DeleteFunc(j.voters(), func(v *server) bool { return !m.answers(d.from, v) })
		return len(alive) < diagnosis.Majority(len(j.voters()))
	}
	isTrue := e.Kind != awa.EventRaised || slices.ContainsFunc(j.during(d.composed.Add(-viewAge), d.composed), lacksMajority)
	return unless(isTrue, "a majority answers")
}

// falseOfDuration checks how long an ended outage is said to have lasted.
func (j *judge) falseOfDuration(d arrival, e Event, before *received) string {
	const slack, unseen = 30 * time.Second, 15 // a short return can fall between two sweeps, or into a restart of the agent
	if e.Lasted == 0 || e.Kind == awa.EventSettled || e.Before == awa.Online || before.last.Severity == awa.SeverityOK {
		return ""
	}
	j.counts["durations compared with the truth"]++
	s, end := j.named(e.Node), d.story.endOf(e)
	isAway := func(m moment) bool { return !m.answers(d.from, s) || !m.answers(before.alarmBy, s) }
	back := 0
	for _, m := range j.during(end.from.Add(slack), end.to.Add(-slack)) {
		back++
		if isAway(m) || !m.works(d.from) {
			back = 0
		}
		if back > unseen {
			return fmt.Sprintf("it was back during those %v", time.Duration(e.Lasted))
		}
	}
	seenByAny := func(m moment) bool {
		return slices.ContainsFunc(j.agents(), func(a *server) bool { return m.answers(a, s) })
	}
	switch {
	case !slices.ContainsFunc(j.during(end.from.Add(-slack-viewAge), end.from), seenByAny):
		return fmt.Sprintf("it was away for longer than %v", time.Duration(e.Lasted))
	case !slices.ContainsFunc(j.during(end.to.Add(-slack), end.to), isAway):
		return fmt.Sprintf("it was back before those %v ended", time.Duration(e.Lasted))
	}
	return ""
}

// endOf returns the end that belongs to an event.
func (s story) endOf(e Event) end {
	return s.ends[slices.IndexFunc(s.ends, func(end end) bool { return topicOf(nil, end.event) == topicOf(nil, e) })]
}

func unless(isTrue bool, wrong string) string {
	if isTrue {
		return ""
	}
	return wrong
}

var (
	saysBack    = regexp.MustCompile(`^(\w+) is back`)
	saysCutOff  = regexp.MustCompile(`^(\w+) was cut off for (\d+) min`)
	badSentence = regexp.MustCompile(`  |^[ .,;:]|(?m)^[NT]\d|[{}]|recover|\.\.\.|…`)
)

// checkText checks the text for people.
func (j *judge) checkText(s *service, d arrival) {
	text := d.Title + "\n" + d.Body
	isMalformed := d.Title != "" && badSentence.MatchString(text)
	if isMalformed || len(d.Body) > delivery.MaxBody || len(d.Title) > delivery.MaxTitle {
		j.fail("the text is malformed or too long: %q", text)
	}
	if back := saysBack.FindStringSubmatch(d.Title); back != nil {
		t := j.received[topic{service: s, name: back[1]}]
		wasExpected := t != nil && (!t.alarmAt.IsZero() || t.last.Kind == awa.EventMaintenance)
		if !wasExpected {
			j.fail("%s was told %q without an alarm", s.name, d.Title)
		}
	}
	if cut := saysCutOff.FindStringSubmatch(d.Title); cut != nil {
		minutes, _ := strconv.Atoi(cut[2])
		alone := 0
		for _, m := range j.history {
			if !slices.ContainsFunc(j.servers, func(o *server) bool { return o != d.from && m.reaches(d.from, o) }) {
				alone++
			}
		}
		if alone < (minutes-1)*60 {
			j.fail("%q is false: it reached nothing for %d s", d.Title, alone)
		}
	}
	namesOrCounts := func(e Event) bool {
		return strings.Contains(text, e.Node) || regexp.MustCompile(`\d more|nodes|[nt]\d-[nt]\d`).MatchString(text)
	}
	for _, e := range d.Events {
		if e.Severity != awa.SeverityOK && e.Code != awa.NotReached && !namesOrCounts(e) {
			j.fail("the text neither names nor counts %s: %q", eventsText([]Event{e}), text)
		}
	}
}
