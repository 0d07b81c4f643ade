package watch

import (
	"context"
	"sync"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/pkg/awa"
)

// An outbound-only agent checks in with each agent that accepts connections, in place of that agent's pings. In a long
// list it keeps to the first awa.WatchAllMost. The pace doesn't depend on Config.Watch, which can differ between agents.

// quickRetry is the pause after a failed check-in with one of the first agents, whom the others ask first. An agent that
// has restarted waits for the next one.
const quickRetry = time.Second

// Listener sends check-ins. It must be safe for concurrent use.
type Listener interface {
	// CheckIn passes self to Watcher.CheckIn of the agent at addr, a host:port, and returns its result. If fresh is set,
	// it must open a new connection. It returns soon after ctx ends.
	CheckIn(ctx context.Context, addr string, self awa.Self, fresh bool) (*awa.Goodbye, error)
}

// keepCheckingIn checks in until ctx ends, while the configuration or the list says that this agent is outbound-only.
func (w *Watcher) keepCheckingIn(ctx context.Context) {
	var loops sync.WaitGroup
	defer loops.Wait()
	var running sync.Map // the uids of the agents that have a loop
	uid := w.cfg.Self().UID
	for w.mustCheckIn(uid) {
		for place, agent := range w.listeners(uid) {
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
	own := w.currentList(uid).own
	return w.cfg.OutboundOnly || (own != nil && own.IsOutboundOnly())
}

// listeners returns the agents with which the agent with a uid checks in.
func (w *Watcher) listeners(uid string) []*awa.Node {
	agents := w.currentList(uid).agents
	return agents[:min(len(agents), awa.WatchAllMost)]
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
		if entry == nil || entry.UID != agent.UID || !isSameTarget(*entry, agent) {
			return
		}
		began := time.Now()
		attempt, cancel := context.WithTimeout(ctx, checkInTimeout)
		goodbye, err := w.cfg.Listener.CheckIn(attempt, agent.Addr(), w.cfg.Self(), hasFailed)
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
