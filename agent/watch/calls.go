package watch

import (
	"maps"
	"net/netip"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
)

// callTimeout is how long after its last request an agent counts as running.
const callTimeout = 15 * time.Second

// callLog has the recent requests of other agents. An agent that calls is running, even if it can't be pinged.
type callLog struct {
	mu    sync.Mutex
	calls map[caller]calls
}

// caller identifies an agent at its address. A copy of the agent that states another address is another caller.
type caller struct{ uid, addr string }

// calls are the requests of one process, without a gap of callTimeout or a ping that it answered in between.
type calls struct {
	first, last  time.Time
	instance, ip string
}

// Called records a request from another agent of this cluster.
func (w *Watcher) Called(from awa.Caller) {
	w.loss.Heard(from.UID, from.Loss)
	l := &w.callLog
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	who := caller{from.UID, from.Addr}
	c := l.calls[who]
	if c.instance != from.Instance || now.Sub(c.last) >= callTimeout {
		c.first = now
	}
	c.last = now
	c.instance = from.Instance
	c.ip = from.IP
	l.calls[who] = c
}

// before returns the calls of a node's agent if it called before a failed ping began, and still calls. A call that
// came later proves nothing, because the node may just have returned.
func (l *callLog) before(n awa.Node, ping time.Time) (c calls, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c, ok = l.calls[caller{n.UID, n.Addr()}]
	return c, ok && c.first.Before(ping) && time.Since(c.last) < callTimeout
}

// forgetUntil forgets the calls of a node's agent up to its first missed ping, because it may have died after them.
func (l *callLog) forgetUntil(n awa.Node, missed time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	who := caller{n.UID, n.Addr()}
	c := l.calls[who]
	if c.last.After(missed) {
		c.first = c.last
		l.calls[who] = c
	} else {
		delete(l.calls, who)
	}
}

// prune forgets the agents that have stopped calling.
func (l *callLog) prune() {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.calls, func(_ caller, c calls) bool { return time.Since(c.last) >= callTimeout })
}

// noteCalls sets st.Calls if the agent of a node that missed the ping has called since it first missed one. A call
// from a new process also ends the goodbye of the old process.
func (w *Watcher) noteCalls(st *awa.NodeStatus, ping time.Time, timedOut bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.sightingOf(st.Node)
	if g == nil || g.firstMiss.IsZero() {
		missed := ping
		if !timedOut { // its death may be what ended the ping, so it may have called while the ping waited
			missed = time.Now()
		}
		w.callLog.forgetUntil(st.Node, missed)
		return
	}
	c, ok := w.callLog.before(st.Node, ping)
	isStopping := g.Goodbye != nil && g.Goodbye.Instance == c.instance // an agent makes calls while it stops
	if !ok || isStopping {
		return
	}
	g.Goodbye = nil
	st.Calls = true
	if ip, err := netip.ParseAddr(c.ip); err == nil {
		st.CallsFrom = ip.Unmap().WithZone("").String()
	}
}
