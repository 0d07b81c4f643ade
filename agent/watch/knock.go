package watch

import (
	"context"
	"errors"
	"slices"
	"time"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// A knock is a bare TCP connect to another agent's port. It changes no verdict: it only decides whether pings may use an
// open connection.
//
//  1. Each agent gets one knock in each turn. The agents that reach it take turns by the clock.
//  2. A failed knock is repeated after rateLimitTime. If that fails too, pings need a new connection until one is
//     answered.
//  3. If another agent has just lost the node, this agent knocks out of turn, and one failure is enough. So all agents
//     lose a locked-out server together, and the alarm is about that server and not about each path to it.
//  4. The same goes for all nodes if only this agent has lost one by knocks, because its own firewall may be the cause.

// knockEvery is the length of a turn. A knock costs three packets, whereas a ping over a new connection costs as much as
// seven pings.
const knockEvery = 15 * time.Second

// knocks is what this agent knows about new connections to another agent.
type knocks struct {
	triedAt  time.Time // when the last knock began, or a ping last failed
	failures int       // in a row
	isOwed   bool      // the next knock doesn't wait for its turn
	// signs counts the paths that are shut to the node or from this agent. signsBefore is the fewest since a knock has
	// succeeded.
	signs, signsBefore int
}

// isDisputed reports whether a related path was shut since a knock last succeeded.
func (k *knocks) isDisputed() bool { return k.signs > k.signsBefore }

// needsNewConn reports whether only an answer over a new connection counts.
func (k *knocks) needsNewConn() bool { return k.failures > 1 || (k.failures == 1 && k.isDisputed()) }

func (k *knocks) noteSigns(signs int) {
	k.signs = signs
	k.signsBefore = min(k.signsBefore, signs)
}

// noteOpen records that a new connection was accepted.
func (k *knocks) noteOpen() {
	k.failures = 0
	k.signsBefore = k.signs
}

// noteFailedPing records a failed ping. That normally ends the open connection, so the knocks start afresh. But a ping
// that got no new connection may have found the open one in use, and the next answer then proves nothing.
func (k *knocks) noteFailedPing(e *verdict.Evidence) {
	if isTimeout(e) && e.Stage == awa.StageConnect {
		k.isOwed = true
		return
	}
	*k = knocks{triedAt: time.Now()}
}

// isDue reports whether to knock now. hasTurn is set if this agent's turn at the node has just begun.
func (k *knocks) isDue(hasTurn bool) bool {
	if k.failures > 0 || k.isDisputed() {
		return time.Since(k.triedAt) >= rateLimitTime
	}
	return hasTurn || k.isOwed
}

// knockers are the agents that can knock, as a background sweep has seen them.
type knockers struct {
	ids []uint64 // sorted
	// missing has, for the id of a node, the knockers that don't reach it.
	missing map[uint64][]uint64
}

func knockersOf(statuses []awa.NodeStatus) knockers {
	all := knockers{missing: map[uint64][]uint64{}}
	for i := range statuses {
		st := &statuses[i]
		if st.Verdict != awa.Online || st.Self == nil {
			continue
		}
		all.ids = append(all.ids, st.Node.ID)
		for _, id := range st.Self.NotOnline() {
			all.missing[id] = append(all.missing[id], st.Node.ID)
		}
	}
	return all
}

// inTurn returns the id of the agent that knocks at a node in a turn, or 0. Agents whose clocks or views differ only
// make the knocks uneven.
func (k knockers) inTurn(node, turn uint64) uint64 {
	able := slices.DeleteFunc(slices.Clone(k.ids), func(id uint64) bool {
		_, misses := slices.BinarySearch(k.missing[node], id)
		return id == node || misses
	})
	if len(able) == 0 {
		return 0
	}
	return able[(node+turn)%uint64(len(able))]
}

// startKnocks starts the knocks that are due after a background sweep.
func (m *Monitor) startKnocks(ctx context.Context, statuses []awa.NodeStatus) {
	own := m.currentList(m.cfg.Self().UID).own
	if m.cfg.Knock == nil || own == nil {
		return
	}
	knockers := knockersOf(statuses)
	turn := uint64(m.cfg.Clock().UnixNano() / int64(max(knockEvery, 2*m.cfg.Watch))) // a sweep falls into each turn
	m.mu.Lock()
	defer m.mu.Unlock()
	isNewTurn := turn != m.knockTurn
	m.knockTurn = turn
	shutOnlyHere := 0
	for id, n := range m.nodes {
		isOther := func(agent uint64) bool { return agent != own.ID }
		if n.knocks.needsNewConn() && !slices.ContainsFunc(knockers.missing[id], isOther) {
			shutOnlyHere++
		}
	}
	for i := range statuses {
		st := &statuses[i]
		n := m.nodeOf(&st.Node)
		switch {
		case n == nil, st.Node.ID == own.ID, n.knocks.needsNewConn():
		case hasAnswered(st):
			n.knocks.noteSigns(len(knockers.missing[st.Node.ID]) + shutOnlyHere)
			if n.knocks.isDue(isNewTurn && knockers.inTurn(st.Node.ID, turn) == own.ID) {
				m.startKnock(ctx, n, st.Node.Addr())
			}
		case n.evidence.Own().IsFailure():
			n.knocks.noteFailedPing(n.evidence.Own())
		}
	}
}

// startKnock knocks at the port of a node, unless connections to it are paused. The caller holds m.mu.
func (m *Monitor) startKnock(ctx context.Context, n *node, addr string) {
	if m.refusals.isPaused(addr) {
		return
	}
	n.knocks.triedAt = time.Now()
	n.knocks.isOwed = false
	ctx, cancel := context.WithTimeout(ctx, m.timing.ProbeTime)
	m.knocking.Add(1)
	m.cfg.Knock(ctx, addr, func(err error) {
		defer m.knocking.Done()
		cancel()
		m.mu.Lock()
		defer m.mu.Unlock()
		switch {
		case err == nil:
			n.knocks.noteOpen()
			delete(m.refusals, addr)
		case awa.StageOf(err) == awa.StageConnect && !errors.Is(err, awa.ErrShortage):
			n.knocks.failures++
		}
	})
}
