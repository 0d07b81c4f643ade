package notify

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// An agent that is not on duty waits standbySweeps more, and standbyStep more for each agent before it that sees the
// same, at most lastPlace. Each of those sweeps counts as at least the default interval.
const (
	standbySweeps = 1
	standbyStep   = 2
	lastPlace     = 2
)

// wait is since when a subject's state has been ready to send.
type wait struct {
	state state
	since time.Time
	sweep int // see view.sweeps
	place int // how many agents were before this one when it began
	// yields is set if more agents came before this one while the shortest wait lasted.
	yields bool
	// told is the time of the event that people had been sent last.
	told time.Time
}

// turn returns since when a change that is ready has waited, and whether it is this agent's turn to send it.
func (s situation) turn(c change) (w wait, isTurn bool) {
	w, known := s.waiting[c.subject]
	isNew := !known || w.state.isProblem() != c.state.isProblem()
	if isNew {
		w = s.newWait(c)
	}
	if s.goesFirst(c) {
		return w, true
	}
	before := slices.DeleteFunc(slices.Clone(s.team.ahead), func(m teammate) bool { return !s.seesToo(m, c) })
	// An agent that may be cut off asks no deputy while it can't reach the service.
	stepsIn := (s.options.noDeputies || s.view.Partition.Exists()) && len(before) == 1
	isBusy := func(m teammate) bool {
		keepsTrying := m.channel.State == awa.ChannelFailing && !stepsIn
		return m.answered() && (m.channel.State == awa.ChannelSending || keepsTrying)
	}
	place := min(len(before), lastPlace)
	if isNew || slices.ContainsFunc(before, isBusy) {
		w = s.newWait(c)
		w.place = place
	}
	if place <= w.place {
		return w, s.hasWaited(w, place)
	}
	// An agent before this one has seen the change later, and so has begun its wait later. The two waits must not end
	// together: if there is time left for that agent to go first, this one takes the last place, or else keeps its own.
	w.yields = w.yields || !s.hasWaited(w, 0)
	if w.yields {
		return w, s.hasWaited(w, lastPlace)
	}
	return w, s.hasWaited(w, w.place)
}

// goesFirst reports whether this agent sends a change without waiting. After a partition of all agents from each other,
// each has undelivered alarms, and one of them is enough to say what is left of those.
func (s situation) goesFirst(c change) bool {
	isAfterCut := s.hasUntoldCut(c) && !s.view.Partition.Exists()
	return s.team.onDuty() || (s.isOwn(c.subject) && !isAfterCut)
}

// hasWaited reports whether a wait is over for an agent in a place.
func (s situation) hasWaited(w wait, place int) bool {
	sweeps := standbySweeps + standbyStep*place
	minWait := time.Duration(sweeps) * awa.DefaultWatch * 9 / 10
	return s.view.sweeps-w.sweep >= sweeps && s.now.Sub(w.since) >= minWait
}

func (s situation) newWait(c change) wait {
	return wait{state: c.state, since: s.now, sweep: s.view.sweeps, told: s.ledger.sent[c.subject].At}
}

// wasOnlyRepeated reports whether a subject's record is too new to judge, but only because a message has named its alarm
// as open. The wait then continues, or a busy sender would keep the others from ever stepping in.
func (s situation) wasOnlyRepeated(key subject, w wait) bool {
	sent := s.ledger.sent[key]
	return s.recordIsNewer(key) && sent.isAlarm() && sent.At.Equal(w.told)
}

// seesToo reports whether a teammate probably sees the same change.
func (s situation) seesToo(m teammate, c change) bool {
	n := s.view.Node(c.Name)
	if n == nil || !c.state.isProblem() {
		return true
	}
	hasBootedLater := s.view.Now.Sub(s.view.rebootedAt) < 2*bootsDiffer && !m.hasRunFor(bootsDiffer)
	if hasBootedLater && c.finding.MayBeBooting() { // see awaitsBoot
		return false
	}
	misses, known := m.misses(n)
	return !known || misses == (n.Verdict != awa.Online)
}
