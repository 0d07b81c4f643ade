package watch

import (
	"context"
	"errors"
	"syscall"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// What a ping has found, as evidence.

// pinged records the attempt that decides the ping of an agent.
func (p *ping) pinged(a attempt) {
	if a.err != nil {
		p.missed(verdict.OfError(a.err), a)
		return
	}
	s, t := p.s, p.t
	e := verdict.OfAnswer(t.entry, a.self, s.ours.Cluster)
	if e.IsAnswer() {
		e.RTT = a.rtt
		e.Skew, e.SkewError = skewOf(*a.self, a.at, a.rtt)
		if s.suspects != nil {
			s.suspects.add(a.self)
		}
	}
	// A restored server has another uid. It calls the other agents, but can't call an outbound-only one.
	mayBeRestored := s.list.believes && a.self.Cluster == s.ours.Cluster
	if e.IsAnswer() || mayBeRestored {
		s.w.cfg.Heard(*t.entry, *a.self)
	}
	p.record(&e, a)
}

// probed records the result of a prober.
func (p *ping) probed(r probe.Result) {
	s, t := p.s, p.t
	if r.Err != nil && s.w.cfg.AwaitsLookup(t.entry.Host) { // so nothing was sent
		r = probe.Result{Err: probe.ErrNotYet}
	}
	if r.InDoubt && !s.doubtsRefusal(t) {
		r = probe.Result{Err: &awa.PingError{Stage: awa.StageConnect, Err: syscall.ECONNREFUSED}}
	}
	if t.kind == awa.KindPing {
		s.noteLoss(t, r)
	}
	r.IsOverdue = r.IsOverdue && !s.scope.background // the next sweep gets the result of the repeats
	a := attempt{err: r.Err, end: time.Now(), at: s.w.cfg.Clock(), late: awa.IsTimeout(r.Err)}
	e := evidenceOf(r)
	if r.Err != nil {
		p.missed(e, a)
		return
	}
	p.record(&e, a)
}

// doubtsRefusal reports whether this agent may take the first refusal of a port for a rate limit. Only one that has just
// reached the node may, because otherwise its last success can be from before the outage.
func (s *sweep) doubtsRefusal(t *task) bool {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	return s.isWitness(t) && s.w.timing.IsFresh(s.began.Sub(t.node.evidence.Own().Ended))
}

func evidenceOf(r probe.Result) verdict.Evidence {
	e := verdict.Evidence{Outcome: verdict.Answered, RTT: r.RTT}
	switch {
	case r.Err == probe.ErrNotYet:
		return *notStarted
	case r.IsOverdue:
		return *notAnsweredYet
	case r.Err != nil:
		e = verdict.OfError(r.Err)
	}
	if e.Symptom == awa.CauseRefused {
		e.Symptom = awa.CausePortClosed
		e.Error = awa.PortClosed
	}
	e.Age = r.Age.Round(time.Millisecond)
	e.AnswersPing = r.AnswersPing
	return e
}

// missed records a ping that got no answer.
func (p *ping) missed(e verdict.Evidence, a attempt) {
	wasShortened := p.timeout < p.s.fullTime(p.t) && a.end.Sub(p.began) >= p.timeout
	switch {
	case e.Doubt == verdict.Shortage:
		p.s.noteShortage(a.err)
	case e.Outcome == verdict.NotTried && wasShortened: // there was no time to send
		e = *notStarted
	case p.s.cutShort(a.end) && a.end.Sub(p.began) < p.timeout: // the caller gave up
		e = *notStarted
	case a.late: // whichever error ended it
		e.Outcome = verdict.Silent
		a.isCut = wasShortened
		if _, namesServer := errors.AsType[*awa.NameServerError](a.err); !namesServer {
			e.Symptom = awa.CauseOf(&awa.PingError{Stage: e.Stage, Err: context.DeadlineExceeded})
			e.Error = awa.NoAnswerWithin + p.timeout.Round(time.Millisecond).String()
		}
	}
	if e.AnswersPing && e.Symptom == awa.CauseNoAnswer {
		e.Symptom = awa.CauseOnlyPing
	}
	p.record(&e, a)
}

// record sets the evidence of the ping's task.
func (p *ping) record(e *verdict.Evidence, a attempt) {
	s, t := p.s, p.t
	e.Began, e.Ended = p.began, a.end
	took := e.Ended.Sub(e.Began)
	isOwnDelay := !t.HasAgent || (e.IsAnswer() && took >= verdict.ResendDelay && s.w.cfg.Busy())
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	s.doubtWait(t, e, a)
	decides := !s.scope.onlyObserves || !t.HasAgent
	if decides {
		s.doubtLoss(t, e)
	}
	wasSilent := t.node.evidence.IsSilent()
	t.node.evidence.Note(e, isOwnDelay)
	s.w.planFollowUps(t, e, wasSilent, decides)
	switch {
	case e.IsAnswer():
		t.node.failure = nil
	case t.kind == awa.KindTCP && e.IsFailure() && (!a.isCut || took >= s.fullTime(t)/2):
		t.node.failure = e
	}
	t.Own = e
	t.endedAt = a.at
}
