package watch

import (
	"cmp"
	"errors"
	"syscall"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// "ufw limit" refuses an address that has made six connections in 30 s, and counts the refused ones too. Retries would keep
// such a limit shut for good. So if an agent runs and its port keeps refusing, this agent pauses its new connections to it.
const (
	// rateLimitTime is how long a port must be left alone to outlast that limit.
	rateLimitTime = 31 * time.Second
	// firstPauseAfter is how long the refusals must have lasted. A pause hides a repair, so it must not turn a short fault
	// into an alarm.
	firstPauseAfter = 30 * time.Second
	// pauseEvery is the time from one pause to the next.
	pauseEvery = 3 * time.Minute
	// slowestDial is how long the kernel can go on resending the SYN of a connection that is neither a ping nor a knock.
	slowestDial = 5 * time.Second
)

var errRefused error = &awa.PingError{Stage: awa.StageConnect, Err: syscall.ECONNREFUSED}

// refusals has, by address, the series of refused connections to running agents. An accepted connection ends a series.
// Silence doesn't end it at once, because Linux sends only one such refusal a second.
type refusals map[string]refusalSeries

type refusalSeries struct{ first, last time.Time }

func (r refusals) add(addr string) {
	r[addr] = refusalSeries{first: cmp.Or(r[addr].first, time.Now()), last: time.Now()}
}

// isPaused reports whether the pings and knocks to an address must wait.
func (r refusals) isPaused(addr string) bool { return r.isNearPause(addr, 0, 0) }

// isNearPause is like isPaused for a pause that is extended by some time before and after it.
func (r refusals) isNearPause(addr string, before, after time.Duration) bool {
	series, refuses := r[addr]
	sinceFirstPause := time.Since(series.first) - (firstPauseAfter - before)
	return refuses && sinceFirstPause >= 0 && sinceFirstPause%pauseEvery < before+rateLimitTime+after
}

// noteRefusals adds the refused pings of a background sweep, and drops the series that have ended.
func (m *Monitor) noteRefusals(statuses []awa.NodeStatus) {
	m.mu.Lock()
	defer m.mu.Unlock()
	lasting := refusals{}
	for i := range statuses {
		st := &statuses[i]
		n := m.nodeOf(&st.Node)
		if n == nil || (diagnosis.IsDead(st.Verdict) && !st.Calls) {
			continue
		}
		if own := n.evidence.Own(); own.IsFailure() && own.Symptom == awa.CauseRefused {
			m.refusals.add(st.Node.Addr())
		}
		if len(m.refusals) == 0 {
			continue
		}
		if addr := st.Node.Addr(); time.Since(m.refusals[addr].last) < rateLimitTime {
			lasting[addr] = m.refusals[addr]
		}
	}
	m.refusals = lasting
}

// Connect calls open, which must make a new connection to the agent at addr, and returns its error. During a pause, it
// returns a refusal instead. Use it for all attempts that are repeated often.
func (m *Monitor) Connect(addr string, open func() error) error {
	err := errRefused
	if !m.isPausedForOthers(addr) {
		err = open()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case err == nil:
		delete(m.refusals, addr)
	case errors.Is(err, syscall.ECONNREFUSED):
		m.refusals.add(addr)
	}
	return err
}

// isPausedForOthers reports whether connections other than pings and knocks must wait. They stop earlier, because the
// limit counts each resent SYN. They resume later, so that they don't use up the limit before the next sweep.
func (m *Monitor) isPausedForOthers(addr string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.refusals.isNearPause(addr, slowestDial, 2*awa.DefaultWatch)
}
