package watch

import (
	"context"
	"slices"
	"sync"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/pkg/awa"
)

// An outbound-only agent checks in with each agent that it may reach, in place of that agent's pings. In a long
// list it keeps to the first awa.WatchAllMost. The pace doesn't depend on Config.Watch, which can differ between agents.

// quickRetry is the pause after a failed check-in with one of the first agents, whom the others ask first. An agent that
// has restarted waits for the next one.
const quickRetry = time.Second

// Listener makes the calls of an outbound-only agent. It must be safe for concurrent use.
type Listener interface {
	// CheckIn passes self to Watcher.CheckIn of the agent at addr, a host:port, and returns its result. If fresh is set,
	// it must open a new connection. It returns soon after ctx ends.
	CheckIn(ctx context.Context, addr string, self awa.Self, fresh bool) (*awa.Goodbye, error)
	// ClusterStatus returns that agent's status of the named nodes, or of all, from its last background sweep if cached is set.
	ClusterStatus(ctx context.Context, addr string, cached bool, nodes ...string) (awa.ClusterStatus, error)
}

// keepCheckingIn checks in until ctx ends, while the configuration or the list says that this agent is outbound-only.
func (w *Watcher) keepCheckingIn(ctx context.Context) {
	var loops sync.WaitGroup
	defer loops.Wait()
	var running sync.Map // the uids of the agents that have a loop
	uid := w.cfg.Self().UID
	for w.mustCheckIn(uid) {
		for place, agent := range w.contacts(uid) {
			if _, hasLoop := running.LoadOrStore(agent.UID, true); !hasLoop {
				loops.Go(func() {
					defer running.Delete(agent.UID)
					w.checkInWith(ctx, uid, *agent, place < probe.Watchers)
				})
			}
		}
		if !pause(ctx, checkInEvery) {
			return
		}
	}
}

func (w *Watcher) mustCheckIn(uid string) bool {
	return w.cfg.OutboundOnly || w.currentList(uid).believes
}

// listeners returns the agents that can be contacts.
func (l *list) listeners() []*awa.Node { return l.agents[:min(len(l.agents), awa.WatchAllMost)] }

// contacts returns the agents with which the agent with a uid checks in.
func (w *Watcher) contacts(uid string) []*awa.Node {
	return slices.DeleteFunc(slices.Clone(w.currentList(uid).listeners()), w.isNeverReached)
}

// isNeverReached reports whether an agent is known to run, and has never answered this process.
func (w *Watcher) isNeverReached(agent *awa.Node) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := w.nodeOf(agent)
	return n != nil && n.OnlyWitness != "" && n.evidence.Answer() == nil
}

// checkInWith checks in with one agent, until ctx ends or that agent's entry or this agent's setting changes.
func (w *Watcher) checkInWith(ctx context.Context, uid string, agent awa.Node, isAskedFirst bool) {
	retry := checkInEvery
	if isAskedFirst {
		retry = quickRetry
	}
	hasFailed := false
	for w.mustCheckIn(uid) {
		entry := w.currentList(uid).named(agent.Name)
		if entry == nil || entry.UID != agent.UID || !isSameTarget(*entry, agent) || w.isNeverReached(entry) {
			return
		}
		self := w.cfg.Self()
		self.Devices = w.deviceResults(w.currentList(uid))
		began := time.Now()
		attempt, cancel := context.WithTimeout(ctx, checkInTimeout)
		goodbye, err := w.cfg.Listener.CheckIn(attempt, agent.Addr(), self, hasFailed)
		cancel()
		if goodbye != nil {
			w.Goodbye(agent.UID, goodbye.Instance, goodbye.Reason)
		}
		hasFailed = err != nil
		if !pause(ctx, retry-time.Since(began)) {
			return
		}
	}
}

// pause waits for a time, and reports whether ctx has outlasted it.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
