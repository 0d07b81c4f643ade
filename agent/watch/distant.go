package watch

import (
	"context"
	"errors"
	"time"

	"are-we-alive/pkg/awa"
)

const (
	// setUpTrips is how many round trips a ping takes over a new connection: for TCP, for TLS and for the answer.
	setUpTrips = 3
	// slowAnswer is the time from which an answer suggests a distant agent.
	slowAnswer = awa.DefaultPingTimeout / 2
)

// awaitOvertime returns the result of an attempt to ping an agent. If the attempt is in overtime, it waits for the
// result, because otherwise a distant agent would look offline whenever it needs a new connection. It waits one ping
// timeout for each round trip at most, never beyond the sweep's deadline, and not for a hurried node.
func (p *ping) awaitOvertime(start time.Time, self awa.Self, err error) attempt {
	pending, inOvertime := errors.AsType[awa.Overtime](err)
	if !inOvertime {
		return p.attemptResult(start, self, err)
	}
	deadline := p.began.Add(setUpTrips * p.timeout)
	if p.s.isHurried(p.i) {
		deadline = p.began.Add(p.timeout)
	}
	if ends := p.s.deadline; !ends.IsZero() && ends.Before(deadline) {
		deadline = ends
	}
	ctx, cancel := context.WithDeadline(p.s.ctx, deadline)
	defer cancel()
	self, err = pending.Await(ctx)
	a := p.attemptResult(start, self, err)
	a.late = awa.IsTimeout(err)
	return a
}

// maybeDistant reports whether distance can explain a failed ping; see awa.NodeStatus. One ping can't tell a very
// distant agent from a dead one, so the earlier answers decide.
func (g *sighting) maybeDistant() bool {
	hasAgent := g.UID != ""
	neverAnswered := g.Instance == "" && g.answeredAt.IsZero()
	return hasAgent && g.timedOut && (neverAnswered || g.rtt > slowAnswer)
}
