package sim

import (
	"fmt"
	"time"

	"are-we-alive/pkg/awa"
)

// What agents say of their own crashes, and of their packet loss if a story dictates it.

// NoteCrashes lets agents report unexpected reboots, which the first releases don't.
func (w *World) NoteCrashes(agents ...string) {
	w.tell("NoteCrashes", agents)
	for _, name := range agents {
		w.set(w.named(name), func(st *state) { st.notesCrashes = true })
	}
}

// DismissCrashes ends the warnings about all crashes so far.
func (w *World) DismissCrashes() {
	w.tell("DismissCrashes")
	for _, s := range w.agents() {
		w.dismissCrash(s)
	}
}

func (w *World) dismissMaintainedCrashes() {
	for _, s := range w.agents() {
		if st := w.now().of(s); st.works() && st.isMaintained(time.Now()) {
			w.dismissCrash(s)
		}
	}
}

func (w *World) dismissCrash(s *server) {
	if !w.now().of(s).warnsOfCrash(time.Now()) {
		return
	}
	w.set(s, func(st *state) {
		st.lastCrash = new(*st.lastCrash)
		st.lastCrash.Dismissed = true
	})
}

func (st *state) warnsOfCrash(at time.Time) bool {
	crash := st.lastCrash
	return crash != nil && !crash.Dismissed && at.Sub(time.Unix(crash.Back, 0)) < crashWarnsFor
}

func (st *state) bootID() string { return fmt.Sprint("boot", st.boots) }

// noteStart finds out whether the server has crashed.
func (st *state) noteStart() {
	if st.notesCrashes && !st.ranUntil.IsZero() && st.ranIn != st.boots {
		st.lastCrash = &awa.Crash{At: st.ranUntil.Unix(), Back: time.Now().Unix(), Boot: st.bootID()}
		st.rebootedAt = time.Time{}
	} else if st.ranIn != st.boots {
		st.rebootedAt = time.Now()
	}
	st.ranIn = st.boots
}

// Blame is what an agent says of its packet loss: one of the constants, or the name of the node whose path to it loses.
type Blame string

// What an agent can say besides a path.
const (
	Unmeasured Blame = "unmeasured"
	NoLoss     Blame = "none"
	LossyLink  Blame = "link"
)

// ReportLoss replaces what an agent has measured, for stories in which the blame must move at an exact time.
func (w *World) ReportLoss(agent string, blame Blame) {
	w.tell("ReportLoss", agent, blame)
	w.set(w.named(agent), func(st *state) { st.blame = blame })
}

// loss returns the loss in the answer of an agent that has run for a time. Its percentage keeps changing.
func (b Blame) loss(uptime time.Duration) *awa.Loss {
	const unmeasuredFor, unblamedFor = 2 * time.Minute, 3 * time.Minute
	percent := float64(15 + time.Now().Unix()%7)
	switch {
	case b == Unmeasured, uptime < unmeasuredFor:
		return nil
	case b == NoLoss, uptime < unblamedFor:
		return &awa.Loss{}
	case b == LossyLink:
		return &awa.Loss{Percent: percent, Link: &awa.LossyLink{SeenBy: 3, Of: 3}}
	}
	return &awa.Loss{Percent: percent / 3, Paths: []awa.LossyPath{{From: string(b), Percent: percent}}}
}
