package api

import (
	"cmp"
	"context"
	"slices"
	"time"
)

const (
	// refreshEvery is the time between two lookups of a name, if the budget of queries allows it.
	refreshEvery = 30 * time.Second
	// retryEvery replaces it for a name that has never had an address, while no other name is due.
	retryEvery = 5 * time.Second
	// queryGap is the least time between two queries. It leaves room for jitter below ten a second.
	queryGap = 105 * time.Millisecond
	// queriesPerLookup is the usual cost of a lookup: A and AAAA. Search domains and repeats add to it.
	queriesPerLookup = 2
	// planEvery is how often the order of lookups is decided.
	planEvery = time.Second
	// forgetAfter is how long an unused name is kept.
	forgetAfter = 2 * time.Minute
)

// Keep moves all lookups to the background until Close, for a program that runs for long. Connections then use the
// remembered addresses. Each name is looked up about once in 30 s, with at most ten queries a second in all.
//
// hosts returns the names to keep even if nothing connects to them, with true for those that are urgent. Urgent names
// go first, and a name that becomes urgent is due at once. Call Keep once, before the first connection.
func (n *Names) Keep(hosts func() map[string]bool) {
	n.isKept.Store(true)
	n.keeper.Go(func() {
		for n.ctx.Err() == nil {
			n.refresh(n.plan(hosts()))
		}
	})
}

// plan returns the names that are due, in the order to look them up. It forgets the unused ones.
func (n *Names) plan(hosts map[string]bool) (due []*hostName) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	for host, isUrgent := range hosts {
		h := n.use(host)
		if isUrgent && !h.isUrgent && h.isKnown() { // its server may have moved
			h.began = time.Time{}
		}
		h.isUrgent = isUrgent
	}
	for host, h := range n.hosts {
		switch {
		case now.Sub(h.used) > forgetAfter:
			delete(n.hosts, host)
		case h.turnAt(now) != notDue:
			due = append(due, h)
		}
	}
	slices.SortFunc(due, func(a, b *hostName) int {
		return cmp.Or(cmp.Compare(a.turnAt(now), b.turnAt(now)), a.began.Compare(b.began), cmp.Compare(a.host, b.host))
	})
	// One ordinary name goes second, so that hundreds of dead nodes can't keep the others waiting for good.
	if i := slices.IndexFunc(due, func(h *hostName) bool { return h.turnAt(now) == ordinaryTurn }); i > 1 {
		h := due[i]
		due = slices.Insert(slices.Delete(due, i, i+1), 1, h)
	}
	return due
}

// recheck looks a kept name up out of turn, because its address is silent and its server may have moved. It does so
// once in planEvery at most, and not for an urgent name, which has had that turn. done is nil if no lookup is running.
func (n *Names) recheck(h *hostName) (done <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !h.isUrgent && time.Since(n.rechecked) >= planEvery {
		n.rechecked = time.Now()
		n.start(h)
	}
	return h.done
}

// turn is the place of a name in the order of lookups.
type turn int

const (
	urgentTurn turn = iota
	firstTurn
	ordinaryTurn
	retryTurn
	notDue
)

func (h *hostName) turnAt(now time.Time) turn {
	age := now.Sub(h.began)
	switch {
	case h.done != nil:
		return notDue
	case age >= refreshEvery && h.isUrgent && !isNotFound(h.err):
		return urgentTurn
	case h.isNew():
		return firstTurn
	case age >= refreshEvery:
		return ordinaryTurn
	case age >= retryEvery && len(h.addrs) == 0:
		return retryTurn
	}
	return notDue
}

// refresh looks names up until it is time for a new plan. A name in /etc/hosts costs no query, and so no time.
func (n *Names) refresh(due []*hostName) {
	ctx, cancel := context.WithTimeout(n.ctx, planEvery)
	defer cancel()
	for _, h := range due {
		if pauseUntil(ctx, n.reserveQueries(0)) != nil {
			return
		}
		n.mu.Lock()
		done := n.start(h)
		n.mu.Unlock()
		select {
		case <-done:
		case <-time.After(queriesPerLookup * queryGap):
		}
	}
	select {
	case <-ctx.Done():
	case <-n.wake:
	}
}

// awaitQueries waits until the budget allows count queries. There is no budget without Keep.
func (n *Names) awaitQueries(ctx context.Context, count int) error {
	if !n.isKept.Load() {
		return nil
	}
	return pauseUntil(ctx, n.reserveQueries(count))
}

// reserveQueries returns when the next query can be sent, and delays later ones by count queries.
func (n *Names) reserveQueries(count int) time.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	at := time.Now()
	if n.nextQuery.After(at) {
		at = n.nextQuery
	}
	n.nextQuery = at.Add(time.Duration(count) * queryGap)
	return at
}

func pauseUntil(ctx context.Context, at time.Time) error {
	select {
	case <-time.After(time.Until(at)):
	case <-ctx.Done():
	}
	return ctx.Err()
}
