//go:build !race

package sim_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/notify"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/sim"
)

// How a story of TestOneFault goes, and what it demands beyond the judge.

// course is what happens after a fault has struck.
type course struct {
	name string
	fits func(*story) bool
	play func(*story)
}

var courses = []course{
	{"brief", func(s *story) bool { return s.brief > 0 }, (*story).isBrief},
	{"repaired", func(*story) bool { return true }, (*story).isRepaired},
	{"never", func(*story) bool { return true }, (*story).lasts},
	{"sender dies", (*story).hasHeir, (*story).losesSender},
	{"silenced", (*story).canBeSilenced, (*story).isSilenced},
}

// story is one fault in a healthy cluster.
type story struct {
	plot
	*fault
	name   string
	course course
	moment time.Duration

	t      *testing.T
	w      *sim.World
	chat   *sim.Service
	struck time.Time // zero unless the fault is there
	// check_awa must say want from wantFrom on. Until then, it may still say what it had to before.
	want     expectation
	had      []expectation
	wantFrom time.Time
	checks   []<-chan report.Result // under way

	// Before lossIsKnown, a pair can't tell a lost ping from a death, because it has no third agent to ask.
	lossIsKnown time.Time
}

// expectation is what check_awa says while nothing changes.
type expectation struct {
	state, ownState report.State
	lost            []string
	dead            string // the sender, once it has died
}

func (s *story) play(t *testing.T) {
	sim.Run(t, s.options, func(w *sim.World) {
		s.t, s.w = w.T(), w
		s.arrange(w)
		if s.prepare != nil {
			s.prepare(w)
		}
		s.chat = w.AddChannel(sim.Channel{Name: "chat", IsShared: s.victim != sender}, s.holders()...)
		if s.onlyWay != "" {
			w.SetService("chat", sim.IsOutOfReach, without(s.agents(), s.onlyWay)...)
		}
		w.Judge().DemandReasons()
		w.Begin()
		w.Advance(20 * time.Second) // until each device has been probed
		s.wantQuiet(40*time.Second + s.moment)
		if s.websites > 0 { // so that the moments lie around a watcher's requests, at 10 s past the minute
			s.wantQuiet(54 * time.Second)
		}
		s.strike()
		s.course.play(s)
	})
}

// The courses

func (s *story) isBrief() {
	s.wantQuiet(s.brief)
	s.repair(s.aftermath())
	if s.crashes {
		s.wantEnds(1)
	}
	s.finish()
}

func (s *story) isRepaired() {
	alarms := s.wantAlarms()
	s.wantQuiet(40 * time.Second)
	s.repair(s.aftermath())
	s.wantEnds(len(alarms))
	s.finish()
}

func (s *story) lasts() {
	s.wantAlarms()
	s.wantQuiet(4 * time.Minute) // a read-only list would be due by then
}

// hasHeir reports whether the alarm has one sender, who has no part in the fault, and another agent can end it.
func (s *story) hasHeir() bool {
	able := slices.DeleteFunc(without(s.holders(), s.lost...), s.isOutboundOnly)
	return s.senders == 1 && !s.needsSender && s.onlyWay == "" && len(able) >= 2 && able[0] != s.victim
}

func (s *story) losesSender() {
	dead := s.wantAlarms()[0].Agent
	s.wantQuiet(sweep + s.moment) // if it dies before the others have heard of its message, that comes twice
	s.w.PowerOff(dead)
	s.expect(expectation{state: report.Critical, ownState: report.Critical, lost: s.lost, dead: dead}, sweep)
	s.wantMessages(35*time.Second, 0, 1, 1, func(e notify.Event) bool { return e.Node == dead })
	s.wantQuiet(40 * time.Second)
	s.repair(expectation{state: report.Critical, ownState: report.Critical, dead: dead})
	s.wantEnds(1)
	s.wantQuiet(time.Minute)
}

var advisedCommand = regexp.MustCompile(`awa-agent (node maintain|path accept) ([^\n;.]*)`)

// canBeSilenced reports whether the alarm must advise a command. It leaves out the cuts with a sender on each side,
// because a world's edits cross any cut.
func (s *story) canBeSilenced() bool {
	isReadOnly := s.isPair() && slices.Contains(s.lost, leader)
	return s.senders == 1 && !s.hasNoSilence && !isReadOnly
}

// isSilenced pastes the commands that the alarm advises. After the repair, the fault comes again, and must be heard again.
func (s *story) isSilenced() {
	alarm := s.wantAlarms()[0]
	commands := advisedCommand.FindAllStringSubmatch(alarm.Body, -1)
	if commands == nil {
		s.t.Fatal("the alarm advises no silence")
	}
	var names []string
	for _, command := range commands {
		names = append(names, s.paste(alarm.Agent, command[1], strings.Fields(command[2]))...)
	}
	want := expectation{ownState: anyState, lost: s.lost}
	if len(without(s.lost, names...)) > 0 { // the devices behind them are not checked
		want.state = report.Unknown
	}
	s.expect(want, choose(s.code == awa.PathBroken, time.Minute+sweep, sweep))
	s.wantMessages(s.endsWithin, 0, 1, 1, isGoodNews)
	s.wantQuiet(2 * time.Minute)
	s.repair(expectation{})
	s.w.DismissCrashes()
	s.wantMessages(s.endsWithin+time.Minute, 0, 0, 1, isGoodNews)
	s.wantQuiet(max(time.Minute, time.Until(s.wantFrom)+sweep))
	s.strike()
	s.wantAlarms()
	s.repair(expectation{})
	s.w.DismissCrashes()
	s.w.Finish()
}

// paste does what a command of awa-agent would on an agent's server, and returns the nodes that it names.
func (s *story) paste(agent, command string, args []string) (names []string) {
	names = slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return !slices.Contains(s.nodes(), arg) })
	switch args[0] {
	case "--label":
		names = s.sites[strings.TrimPrefix(args[1], "site=")]
	case "--all":
		s.w.AcceptBrokenPaths()
	}
	for _, name := range names {
		switch {
		case slices.Contains(args, "--until-online"):
			s.w.MaintainUntilOnline(name)
		case slices.Contains(args, "--only"):
			s.w.SilenceAsAdvised(agent, name, s.code)
		case command == "path accept" && name != names[0]:
			s.w.AcceptPath(names[0], name)
		}
	}
	return names
}

// The steps

func (s *story) strike() {
	s.set(s.w, true)
	s.struck = time.Now()
	if s.code == awa.PacketLoss {
		s.lossIsKnown = s.struck.Add(2 * time.Minute)
	}
	if s.seemsLost != nil {
		s.want = expectation{state: report.Critical, ownState: report.Critical, lost: s.seemsLost}
	}
	s.expect(expectation{state: s.state, ownState: s.ownState, lost: s.lost}, s.showsWithin)
}

func (s *story) repair(then expectation) {
	s.set(s.w, false)
	s.struck = time.Time{}
	s.expect(then, s.clearsWithin)
}

func (s *story) aftermath() expectation {
	state := choose(s.crashes, report.Warning, report.OK)
	return expectation{state: state, ownState: state}
}

// flap lets a fault come or go, if it is time for that.
func (s *story) flap() {
	if lasted := time.Since(s.struck); s.flaps && !s.struck.IsZero() && lasted%flapTime == 0 {
		s.set(s.w, lasted/flapTime%2 == 0)
	}
}

func (s *story) finish() {
	s.wantQuiet(max(time.Minute, time.Until(s.wantFrom)+sweep))
	s.w.DismissCrashes()
	s.w.Finish()
}

func (s *story) wantQuiet(d time.Duration) { s.wantMessages(d, 0, 0, 0, nil) }

func (s *story) wantAlarms() []sim.Arrival {
	alarms := s.wantMessages(s.alarmWithin, s.alarmAfter, min(1, s.senders), s.senders, func(e notify.Event) bool {
		return e.Code == s.code && e.Severity != awa.SeverityOK
	})
	for _, a := range alarms {
		wantTexts(s.t, a, s.says...)
	}
	return alarms
}

func wantTexts(t *testing.T, a sim.Arrival, texts ...string) {
	for _, text := range texts {
		if !strings.Contains(a.String(), text) {
			t.Fatalf("the message lacks %q: %s", text, a)
		}
	}
}

func (s *story) wantEnds(alarms int) {
	s.wantMessages(s.endsWithin, confirmation-pingTime, min(1, alarms), alarms+s.latecomers, func(e notify.Event) bool {
		return isGoodNews(e) || (s.crashes && e.Code == awa.UnexpectedReboot)
	})
}

func isGoodNews(e notify.Event) bool { return e.Severity == awa.SeverityOK }

// wantMessages lets time pass, in which the chat must get from least to most messages. None may come before the time
// after, and each must have an event that fits.
func (s *story) wantMessages(within, after time.Duration, least, most int, fits func(notify.Event) bool) []sim.Arrival {
	var all []sim.Arrival
	began := time.Now()
	for time.Since(began) < within {
		s.flap()
		s.runChecks()
		for _, a := range s.chat.Take(time.Second) {
			all = append(all, a)
			switch took := a.Arrived.Sub(began); {
			case len(all) > most, !slices.ContainsFunc(a.Events, fits):
				s.t.Fatalf("a message too many: %s", a)
			case took < after:
				s.t.Fatalf("a message after %v, want none before %v: %s", took, after, a)
			}
		}
	}
	if len(all) < least {
		s.t.Fatalf("no message within %v", within)
	}
	return all
}

// The checks

// expect says what check_awa must say after some time.
func (s *story) expect(e expectation, within time.Duration) {
	if time.Now().After(s.wantFrom) {
		s.had = nil
	}
	if s.websites > 0 && e.lost != nil { // a website can still be in doubt
		within = max(within, time.Until(s.wantFrom))
	}
	s.had = append(s.had, s.want)
	s.want = e
	s.wantFrom = time.Now().Add(within)
	if s.options.OutboundOnly > 0 { // a contact's word is one background check older
		s.wantFrom = s.wantFrom.Add(sweep)
	}
}

// runChecks reads the background checks of some agents. In two stories of three, check_awa also asks one in every 7 s.
func (s *story) runChecks() {
	second := int(time.Now().Unix())
	for i, agent := range s.agents() {
		if (second+i)%3 == 0 && s.w.Works(agent) {
			s.compare(s.w.Cached(agent), "the background check")
		}
	}
	if second%7 == 0 && s.moment > 0 {
		s.checks = append(s.checks, s.w.StartCheck(s.agents()[second/7%s.options.Agents], sim.Usual))
	}
	s.checks = slices.DeleteFunc(s.checks, func(check <-chan report.Result) bool {
		select {
		case r, isAnswered := <-check:
			if isAnswered {
				s.compare(r, "check_awa")
			}
			return true
		default:
			return false
		}
	})
}

func (s *story) compare(r report.Result, source string) {
	if r.Status == nil || len(r.Status.Nodes) == 0 { // the agent lacks descriptors, or has just started
		return
	}
	if s.isPair() && r.State == report.Critical && time.Now().Before(s.lossIsKnown) {
		return
	}
	if wrong := s.whatIsWrong(r); wrong != "" {
		s.t.Fatalf("%s: %s on %s says %s: %s", wrong, source, r.Status.Agent, r.State, r.Text())
	}
}

// whatIsWrong returns how a result differs from what is expected, or "".
func (s *story) whatIsWrong(r report.Result) string {
	agent := r.Status.Agent
	isDue := !time.Now().Before(s.wantFrom)
	allowed := []expectation{s.want}
	if !isDue {
		allowed = append(allowed, s.had...)
	}
	for _, n := range r.Status.Nodes {
		name := n.Node.Name
		isOffline := func(e expectation) bool { return e.hides(name, agent) }
		// An agent that returns can have missed the others, and can take the word of one that has missed it.
		wasAway := func(e expectation) bool {
			return e.lost != nil && (s.isOutboundOnly(agent) || slices.Contains(e.lost, agent))
		}
		switch {
		case n.Verdict == awa.Offline && !slices.ContainsFunc(allowed, isOffline) && !slices.ContainsFunc(allowed[1:], wasAway):
			return name + " is falsely offline"
		case n.Verdict == awa.Online && isDue && isOffline(s.want) && !slices.Contains(s.want.lost, agent):
			return name + " is falsely online"
		}
	}
	stateOf := func(e expectation) report.State {
		return choose(agent == s.victim || slices.Contains(e.lost, agent), e.ownState, e.state)
	}
	mayBeCritical := func(e expectation) bool { return stateOf(e) == report.Critical || stateOf(e) == anyState }
	switch want := stateOf(s.want); {
	case r.State == report.Critical && !slices.ContainsFunc(allowed, mayBeCritical):
		return "a false CRITICAL"
	case isDue && r.State != want && want != anyState:
		return fmt.Sprintf("want %s since %v", want, time.Since(s.wantFrom))
	}
	return ""
}

// hides reports whether an agent can't reach a node.
func (e expectation) hides(node, agent string) bool {
	return node == e.dead || slices.Contains(e.lost, node) != slices.Contains(e.lost, agent)
}
