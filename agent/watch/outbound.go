package watch

import (
	"context"
	"slices"
	"sync"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/pkg/awa"
)

// An outbound-only agent can't be pinged, so it sends its ping answer to each agent that it can reach, which is called
// a check-in. In a long list it checks in only with the first awa.WatchAllMost agents. The pace doesn't depend on
// Config.Watch, which can differ between agents.

// checkInRetryPause is the pause after a failed check-in with one of the first agents of the list. It is short because
// all other agents ask those agents about this node, and one that has restarted has no opinion until the next check-in.
const checkInRetryPause = time.Second

// ContactClient makes the calls of an outbound-only agent. It must be safe for concurrent use.
type ContactClient interface {
	// CheckIn passes self to Monitor.CheckIn of the agent at addr, a host:port, and returns its result. If fresh is set,
	// it must open a new connection. It returns soon after ctx ends.
	CheckIn(ctx context.Context, addr string, self awa.Self, fresh bool) (*awa.Goodbye, error)
	// ClusterStatus returns the status of the named nodes, or of all nodes, as the agent at addr sees them. If cached
	// is set, that agent answers from its last background sweep.
	ClusterStatus(ctx context.Context, addr string, cached bool, nodes ...string) (awa.ClusterStatus, error)
}

// keepCheckingIn checks in until ctx ends, while the configuration or the list says that this agent is outbound-only.
func (m *Monitor) keepCheckingIn(ctx context.Context) {
	var loops sync.WaitGroup
	defer loops.Wait()
	var running sync.Map // the uids of the agents that have a loop
	uid := m.cfg.Self().UID
	for m.mustCheckIn(uid) {
		for place, agent := range m.contacts(uid) {
			if _, hasLoop := running.LoadOrStore(agent.UID, true); !hasLoop {
				loops.Go(func() {
					defer running.Delete(agent.UID)
					m.checkInWith(ctx, uid, *agent, place < probe.Watchers)
				})
			}
		}
		if !pause(ctx, checkInEvery) {
			return
		}
	}
}

func (m *Monitor) mustCheckIn(uid string) bool {
	return m.cfg.OutboundOnly || m.currentList(uid).isOutboundOnly
}

// possibleContacts returns the agents that an outbound-only agent tries to check in with.
func (l *nodeList) possibleContacts() []*awa.Node {
	return l.pingableAgents[:min(len(l.pingableAgents), awa.WatchAllMost)]
}

// contacts returns the agents that this outbound-only agent checks in with. uid is this agent's uid.
func (m *Monitor) contacts(uid string) []*awa.Node {
	return slices.DeleteFunc(slices.Clone(m.currentList(uid).possibleContacts()), m.isNeverReached)
}

// isNeverReached reports whether a contact has seen an agent running, but that agent has never answered this process.
func (m *Monitor) isNeverReached(agent *awa.Node) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.nodeOf(agent)
	return n != nil && n.OnlyWitness != "" && n.evidence.Answer() == nil
}

// checkInWith checks in with one agent, until ctx ends or that agent's entry or this agent's setting changes.
func (m *Monitor) checkInWith(ctx context.Context, uid string, agent awa.Node, isAskedFirst bool) {
	retry := checkInEvery
	if isAskedFirst {
		retry = checkInRetryPause
	}
	hasFailed := false
	for m.mustCheckIn(uid) {
		entry := m.currentList(uid).nodeNamed(agent.Name)
		if entry == nil || entry.UID != agent.UID || !isSameTarget(*entry, agent) || m.isNeverReached(entry) {
			return
		}
		if m.isPausedForOthers(agent.Addr()) {
			return // keepCheckingIn starts this loop again
		}
		self := m.cfg.Self()
		self.Devices = m.deviceResults(m.currentList(uid))
		began := time.Now()
		attempt, cancel := context.WithTimeout(ctx, checkInTimeout)
		goodbye, err := m.cfg.ContactClient.CheckIn(attempt, agent.Addr(), self, hasFailed)
		cancel()
		if goodbye != nil {
			m.RecordGoodbye(agent.UID, goodbye.Instance, goodbye.Reason)
		} else if err == nil { // nobody calls this agent, so a reply stands in for a call
			m.callLog.add(awa.Caller{UID: agent.UID, Addr: agent.Addr()})
		}
		hasFailed = err != nil
		if !pause(ctx, retry-time.Since(began)) {
			return
		}
	}
}

// pause waits for d. It returns false if ctx has ended.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
