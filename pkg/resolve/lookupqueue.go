package resolve

import (
	"slices"
	"time"
)

// The limits on lookups suit two widespread resolvers. Pi-hole refuses a client that sends over 1,000 queries in a minute,
// and AdGuard Home drops what a subnet asks beyond 20 a second.
const (
	// maxBurst is how many lookups that somebody waits for may skip the pace. That is possible again after
	// burstEvery without such a lookup.
	maxBurst   = 350
	burstEvery = time.Minute
	// failureCost is what a failed lookup takes from the burst, so that ten end it, but one broken name doesn't.
	failureCost = maxBurst / 10
	// slowLookup is the time after which a lookup may have been dropped, which ends a burst.
	slowLookup = time.Second
	// minQueryGap is the usual time between two paced queries. It doubles with each failure, up to maxQueryGap.
	minQueryGap = 210 * time.Millisecond
	maxQueryGap = 2 * time.Second
	// queriesPerLookup is the usual cost of a lookup: A and AAAA. Search domains and repeats add to it.
	queriesPerLookup = 2
)

// lane is why a name waits for a lookup.
type lane int

const (
	agentLane  lane = iota // a connection to an agent waits for it
	firstLane              // anything else does
	repeatLane             // nobody waits
	lanes
)

// lookupQueue decides when lookups begin. It paces those that repeat, and the others once their burst is used up or the
// name servers don't keep up. Names.mu guards it.
type lookupQueue struct {
	waiting [lanes][]*hostName
	running int
	// repeatsNext lets paced first lookups and repeats take turns, so that neither can starve the other.
	repeatsNext bool

	gap    time.Duration // between two paced queries
	nextAt time.Time     // when the next paced lookup may begin
	// unspent is how many queries of the running paced lookups are counted in nextAt, but not yet sent.
	unspent int
	// burst is how many lookups may still skip the pace. It is renewed at renewAt.
	burst   int
	renewAt time.Time
	burstAt time.Time // when the last one did
}

// lookupTurn is a lookup that may begin.
type lookupTurn struct {
	name    *hostName
	lane    lane
	isPaced bool
	// isRetry is set if the name's last lookup failed. Another failure says nothing about the name servers' load.
	isRetry bool
}

func newLookupQueue() *lookupQueue { return &lookupQueue{gap: minQueryGap} }

func (q *lookupQueue) add(h *hostName, l lane) { q.waiting[l] = append(q.waiting[l], h) }

func (q *lookupQueue) addFirst(h *hostName, l lane) { q.waiting[l] = slices.Insert(q.waiting[l], 0, h) }

// remove takes a name out of a lane, and reports whether it was there.
func (q *lookupQueue) remove(h *hostName, l lane) bool {
	i := slices.Index(q.waiting[l], h)
	if i >= 0 {
		q.waiting[l] = slices.Delete(q.waiting[l], i, i+1)
	}
	return i >= 0
}

func (q *lookupQueue) isEmpty() bool {
	return len(q.waiting[agentLane])+len(q.waiting[firstLane])+len(q.waiting[repeatLane]) == 0
}

// take returns the next lookup that may begin now. ok is false if there is none.
func (q *lookupQueue) take(now time.Time) (t lookupTurn, ok bool) {
	t.isPaced = !now.Before(q.nextAt)
	if now.After(q.renewAt) {
		q.burst = maxBurst
	}
	order := []lane{agentLane, firstLane, repeatLane}
	switch {
	case q.running >= lookupsAtOnce, !t.isPaced && q.burst == 0:
		return t, false
	case !t.isPaced:
		order = []lane{agentLane, firstLane}
	case q.repeatsNext:
		order = []lane{agentLane, repeatLane, firstLane}
	}
	for _, t.lane = range order {
		if names := q.waiting[t.lane]; len(names) > 0 {
			t.name = names[0]
			q.waiting[t.lane] = names[1:]
			q.begin(t, now)
			return t, true
		}
	}
	return t, false
}

func (q *lookupQueue) begin(t lookupTurn, now time.Time) {
	q.running++
	if t.lane != repeatLane {
		q.renewAt = now.Add(burstEvery)
	}
	if !t.isPaced {
		q.burst--
		q.burstAt = now
		return
	}
	q.nextAt = now.Add(queriesPerLookup * q.gap)
	q.unspent = queriesPerLookup
	q.repeatsNext = t.lane != repeatLane
}

// countQuery adds a query that a paced lookup sends beyond the usual ones to the pause after it.
func (q *lookupQueue) countQuery() {
	if q.unspent > 0 {
		q.unspent--
	} else {
		q.nextAt = q.nextAt.Add(minQueryGap)
	}
}

// finish records the end of a lookup. A failure shortens the burst and halves the pace, and an answer speeds it up.
func (q *lookupQueue) finish(t lookupTurn, hasFailed bool) {
	q.running--
	if !hasFailed {
		q.gap = max(minQueryGap, q.gap*3/4)
		return
	}
	if t.isRetry {
		return
	}
	q.burst -= failureCost
	if q.burst <= 0 {
		q.endBurst()
	}
	if t.isPaced {
		q.gap = min(maxQueryGap, 2*q.gap)
	}
}

// endBurst paces all lookups for a while.
func (q *lookupQueue) endBurst() {
	q.burst = 0
	q.renewAt = time.Now().Add(burstEvery)
}
