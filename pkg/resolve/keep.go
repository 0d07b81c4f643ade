package resolve

import (
	"time"
)

// When a kept name is looked up. Only the use of a name causes a lookup, so idle connections cost no queries.

const (
	// A name that is in constant use is looked up again after refreshPerName for each kept name, within these limits. So
	// an agent's queries don't grow with its list.
	refreshPerName = 4 * time.Second
	minRefresh     = 30 * time.Second
	maxRefresh     = time.Hour
	// minRepeat is the least time between two lookups of a name.
	minRepeat = 4 * time.Second
	// relistEvery is how often Keep asks for its hosts, until no name has been used for idleAfter.
	relistEvery = time.Second
	idleAfter   = 10 * time.Second
	// forgetAfter is how long an unused name is kept.
	forgetAfter = 2 * time.Minute
)

// Keep moves all lookups to the background until Close, for a program that runs for long. Connections then use the
// remembered addresses. A name is looked up when it is first needed, when an agent or a service needs a new connection
// after a pause or stops accepting connections, and rarely while it is in constant use. Repeated lookups take at most
// five queries a second.
//
// hosts returns the names to keep even if nothing connects to them, with true for those that are urgent: their
// servers may have moved. While such a name is in use, it is looked up every few seconds at first, and later every 30 s.
// Call Keep once, before the first connection.
func (n *Names) Keep(hosts func() map[string]bool) {
	n.mu.Lock()
	n.queue = newLookupQueue()
	n.mu.Unlock()
	n.isKept.Store(true)
	n.keeper.Go(func() {
		var listedAt time.Time
		for n.ctx.Err() == nil {
			if time.Since(listedAt) >= relistEvery {
				listedAt = time.Now()
				n.relist(hosts())
			}
			select {
			case <-n.startDue():
			case <-n.wake:
			case <-n.ctx.Done():
			}
		}
	})
}

// relist notes which names are urgent, and forgets the unused ones.
func (n *Names) relist(hosts map[string]bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	for host, isUrgent := range hosts {
		switch h := n.getOrAdd(host); {
		case !isUrgent:
			h.urgentSince = time.Time{}
		case h.urgentSince.IsZero():
			h.urgentSince = now
			if now.Sub(h.neededAt) < idleAfter && now.Sub(h.began) >= minRepeat { // so that its next use has the result
				n.enqueue(h, repeatLane)
			}
		}
	}
	for host, h := range n.hosts {
		if now.Sub(h.used) > forgetAfter && h.done == nil {
			delete(n.hosts, host)
		}
	}
}

// need notes the use of a kept name, and queues a lookup if one is due.
func (n *Names) need(host string, to Target) *hostName {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.getOrAdd(host)
	now := time.Now()
	age := now.Sub(h.began)
	isNewConnection := to != ToPort && now.Sub(h.neededAt) >= minRefresh && age >= minRepeat
	switch {
	case to == ToAgent && (h.began.IsZero() || isNewConnection):
		n.enqueue(h, agentLane)
	case h.began.IsZero(), isNewConnection:
		n.enqueue(h, firstLane)
	case age >= n.resultLasts(h, now):
		n.enqueue(h, repeatLane)
	}
	if now.Sub(n.neededAt) >= idleAfter {
		n.wakeKeeper()
	}
	h.neededAt = now
	n.neededAt = now
	return h
}

// doubt notes that an attempt to connect to a kept name has failed or stalled. If that is news, the server may have
// moved, so it queues a lookup. It returns when the name's lookup ends, or nil if none is queued or running.
func (n *Names) doubt(h *hostName, attemptBegan time.Time) (done <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.isAnswering && h.began.Before(attemptBegan) {
		n.enqueue(h, agentLane)
	}
	h.isAnswering = false
	return h.done
}

// resultLasts returns how long the last lookup serves a name that is in use. The caller holds mu.
func (n *Names) resultLasts(h *hostName, now time.Time) time.Duration {
	switch {
	case len(h.addrs) == 0 && !isNotFound(h.err): // the name servers have failed
		return minRepeat
	case !h.urgentSince.IsZero():
		return min(max(minRepeat, now.Sub(h.urgentSince)/3), minRefresh)
	}
	return min(max(minRefresh, time.Duration(len(n.hosts))*refreshPerName), maxRefresh)
}

// enqueue queues a lookup, unless one is queued or running. The caller holds mu.
func (n *Names) enqueue(h *hostName, l lane) {
	if h.done != nil {
		return
	}
	h.done = make(chan struct{})
	h.queuedAt = time.Now()
	if l == repeatLane && time.Since(h.urgentSince) < minRefresh { // likelier to have moved than a long silent one
		n.queue.addFirst(h, l)
	} else {
		n.queue.add(h, l)
	}
	n.wakeKeeper()
}

func (n *Names) wakeKeeper() {
	select {
	case n.wake <- struct{}{}:
	default:
	}
}

// startDue starts the lookups whose turn it is. It returns when the keeper has more to do, which is nil while it is idle.
func (n *Names) startDue() <-chan time.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	for t, ok := n.queue.take(now); ok; t, ok = n.queue.take(now) {
		t.name.began = now
		t.isRetry = t.name.err != nil && !isNotFound(t.name.err)
		go n.runQueued(t, t.name.isKnown())
	}
	if wait := n.queue.nextAt.Sub(now); wait > 0 && !n.queue.isEmpty() {
		return time.After(min(wait, relistEvery))
	}
	if now.Sub(n.neededAt) < idleAfter {
		return time.After(relistEvery)
	}
	return nil
}

// runQueued looks a name up, and tells the queue how the name servers have coped. known is as in run.
func (n *Names) runQueued(t lookupTurn, known bool) {
	h := t.name
	slow := time.AfterFunc(slowLookup, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if !t.isRetry {
			n.queue.endBurst()
		}
	})
	addrs, err := n.resolve(h, t.isPaced)
	slow.Stop()
	n.mu.Lock()
	defer n.mu.Unlock()
	hasFailed := err != nil && !isNotFound(err)
	n.queue.finish(t, hasFailed)
	isBurstsFault := !t.isRetry && n.queue.burst == 0 && n.queue.burstAt.Sub(h.began) > -slowLookup
	if hasFailed && isBurstsFault {
		n.queue.add(h, t.lane)
	} else {
		n.record(h, addrs, err, known)
	}
	n.wakeKeeper()
}

// countQuery counts a query of a paced lookup.
func (n *Names) countQuery() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.queue.countQuery()
}

// pending returns when the lookup of a kept name ends, or nil if none is queued or running, and how long a caller who has
// its remembered addresses should wait for that.
func (n *Names) pending(h *hostName) (done <-chan struct{}, patience time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.done != nil && h.err == nil {
		patience = lookupWait - time.Since(h.queuedAt)
	}
	return h.done, patience
}
