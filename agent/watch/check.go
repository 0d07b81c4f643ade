package watch

import (
	"context"
	"fmt"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// A check is a sweep that a caller waits for.

const (
	// maxSweepTimeouts is the longest duration of a sweep, counted in ping timeouts. A caller's time limit above that
	// counts as no limit.
	maxSweepTimeouts = 10
	// maxTimedChecks limits the concurrent checks of all nodes for callers with different time limits.
	maxTimedChecks = 8
	// maxNamedChecks limits how many checks of named nodes run concurrently.
	maxNamedChecks = 256
	// sampleSize is how many other agents a check of named nodes considers, in place of the whole list.
	sampleSize = 12
	// answerTimePerNode is how long it takes to record, encode and send the status of one node on a busy server.
	answerTimePerNode = 60 * time.Microsecond
)

// SweepShared pings all nodes and returns their statuses. Concurrent callers share one sweep, so it can serve
// thousands. state is the list's current state, so that a caller who just edited the list does not get a sweep of the
// old list. within is the caller's time limit, or 0 for none. Nodes that can't be pinged in time get their status from
// the background sweeps, or else are awa.Unjudged. While maxTimedChecks sweeps with a limit are running, further
// callers get a sweep without a limit.
func (m *Monitor) SweepShared(state uint64, within time.Duration) Result {
	within = m.roundTimeLimit(within)
	if within > 0 {
		if result, ok := m.joinOrStartSweep(fmt.Sprint(state), within, scope{}, m.timedCheckSlots); ok {
			return result
		}
	}
	result, _ := m.joinOrStartSweep(fmt.Sprint(state), 0, scope{}, make(chan struct{}, 1))
	return result
}

// SweepNamed is like SweepShared, but checks only the named nodes, and adds the reason for each verdict. It ignores
// case and unlisted names. The result can have a few more nodes.
//
// The work of SweepNamed doesn't grow with the list or the load. It asks only a sample of the agents, and while
// maxNamedChecks such checks are running, further callers get the known statuses without a ping.
func (m *Monitor) SweepNamed(state uint64, names []string, within time.Duration) Result {
	began := time.Now()
	within = m.roundTimeLimit(within)
	last := m.Last()
	if last.At.IsZero() {
		return m.SweepShared(state, within)
	}
	key := fmt.Sprint(state, " only ", names)
	sc := scope{isPart: true, names: names, ids: m.witnessesOf(names), otherStatuses: last.sample}
	result, ok := m.joinOrStartSweep(key, within, sc, m.namedCheckSlots)
	if !ok {
		sc.isCheck = true
		sc.deadline = began
		return m.sweepAndRecord(context.Background(), sc)
	}
	var left time.Duration
	if within > 0 {
		left = within - time.Since(began)
	}
	if !result.isUnconfirmed || (within > 0 && left < m.cfg.PingTimeout) {
		return result
	}
	// No other agent has replied, so this agent may be cut off. Pinging the sample either confirms that, or finds
	// agents to ask.
	for _, st := range last.sample {
		sc.ids = append(sc.ids, st.Node.ID)
	}
	if again, ok := m.joinOrStartSweep(key+" and others", m.roundTimeLimit(left), sc, m.namedCheckSlots); ok {
		return again
	}
	return result
}

// witnessesOf returns the ids of the agents whose opinions currently show that the named nodes are alive. A check pings
// those agents too, because an agent's opinion must be dropped when that agent goes offline.
func (m *Monitor) witnessesOf(names []string) (ids []uint64) {
	l := m.list.Load()
	m.mu.Lock()
	defer m.mu.Unlock()
	if l.isOutboundOnly {
		return m.contactsToAsk(l)
	}
	for _, name := range names {
		entry := l.nodeNamed(name)
		if entry == nil || m.nodeOf(entry) == nil {
			continue
		}
		for _, agent := range l.branchAgentsOf(entry) {
			ids = append(ids, agent.ID)
		}
		last, _ := m.nodeOf(entry).evidence.Last()
		for _, e := range last.Opinions {
			if agent := l.nodeNamed(e.By); agent != nil && e.IsAnswer() && !e.IsSecondhand {
				ids = append(ids, agent.ID)
			}
		}
	}
	return ids
}

// sampleOf picks a few statuses from a whole sweep, for later checks of named nodes. It takes this agent and other
// agents that answered, one of each site first. If those are too few, it adds agents that didn't answer, and then online
// nodes.
func sampleOf(nodes []awa.NodeStatus, uid string) []awa.NodeStatus {
	var chosen []int
	fill := func(size int, matches func(*awa.NodeStatus) bool) {
		for i := 0; i < len(nodes) && len(chosen) < size; i++ {
			if matches(&nodes[i]) && !slices.Contains(chosen, i) {
				chosen = append(chosen, i)
			}
		}
	}
	fill(1, func(st *awa.NodeStatus) bool { return st.Node.UID == uid })
	fill(sampleSize, func(st *awa.NodeStatus) bool {
		isSameSite := func(i int) bool { return awa.SiteOf(&nodes[i].Node) == awa.SiteOf(&st.Node) }
		return hasAnswered(st) && !slices.ContainsFunc(chosen, isSameSite)
	})
	fill(sampleSize, hasAnswered)
	fill(sampleSize, func(st *awa.NodeStatus) bool { return st.Node.UID != "" })
	fill(agentsAsked, func(st *awa.NodeStatus) bool { return st.Verdict == awa.Online })
	slices.Sort(chosen)
	sample := make([]awa.NodeStatus, len(chosen))
	for k, i := range chosen {
		sample[k] = nodes[i]
	}
	return sample
}

// joinOrStartSweep returns the result of the running sweep with this key and time limit, or starts such a sweep. A new sweep
// needs a free slot in the semaphore slots. ok is false if all slots are taken.
func (m *Monitor) joinOrStartSweep(key string, within time.Duration, sc scope,
	slots chan struct{}) (result Result, ok bool) {
	v, _, _ := m.runningChecks.Do(fmt.Sprint(key, " within ", within), func() (any, error) {
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
		default:
			return nil, nil
		}
		sc.isCheck = true
		if within > 0 {
			sc.deadline = time.Now().Add(within - m.encodingTime(sc, within))
		}
		// Don't use one caller's context: canceling it would affect the other callers. A sweep ends soon anyway.
		return m.sweepAndRecord(context.Background(), sc), nil
	})
	result, ok = v.(Result)
	return result, ok
}

// roundTimeLimit rounds a caller's time limit so that callers with similar limits share a sweep. 0 means no limit.
func (m *Monitor) roundTimeLimit(within time.Duration) time.Duration {
	const step = 100 * time.Millisecond
	if within >= maxSweepTimeouts*m.cfg.PingTimeout {
		return 0
	}
	return max(within.Truncate(step), min(within, step))
}

// encodingTime returns how much of a caller's time limit a sweep reserves for encoding and sending its result. It is 0
// for a short list, whose result fits into the caller's own safety margin.
func (m *Monitor) encodingTime(sc scope, within time.Duration) time.Duration {
	nodes := len(m.cfg.Nodes())
	if !sc.isWhole() || nodes <= awa.WatchAllMost {
		return 0
	}
	return min(time.Duration(nodes)*answerTimePerNode, within/4)
}
