package sim

import (
	"slices"
	"time"
)

// This part of the judge counts pings against their budgets.

// DroppedPings is a key of Judge.Counts.
const DroppedPings = "pings that a rate limit dropped"

// recent has the times of the latest packets.
type recent []time.Time

// add adds a packet, and returns how many there were in the last stretch of time.
func (r *recent) add(span time.Duration) int {
	*r = append(slices.DeleteFunc(*r, func(at time.Time) bool { return time.Since(at) >= span }), time.Now())
	return len(*r)
}

// countPing counts an echo request. It counts for a dead server too, but not if it is stopped on its way.
func (j *Judge) countPing(from, to *server) {
	j.Counts["pings"]++
	if !from.pingsSent.take(pingsPerSecond, pingBurst) {
		j.fail("%s has sent more than %d pings a second, with bursts of %d", from.name, pingsPerSecond, pingBurst)
	}
	m := j.now()
	isCut := m.sitesCut && m.of(from).site() != m.of(to).site()
	if isCut || !m.of(from).linked || m.paths[route{from, to}].blocked {
		return
	}
	const most = int(pingWindow / time.Second)
	n := to.pingsReceived.add(pingWindow)
	if n > most && j.mayBeSearchedFor(to) {
		n -= max(0, j.options.Agents-watchers)
	}
	if n > most && j.wasSplit() {
		n -= most
	}
	if n > most+most/watchers || (n > most && !j.mayHaveChangedWatchers()) {
		j.fail("%s has got %d pings in %v, want at most one a second", to.name, n, pingWindow)
	}
}

// wasSplit reports whether an agent has lately missed enough running agents for each side to have its own watchers.
func (j *Judge) wasSplit() bool {
	return j.lately(pingWindow + sweepEvery).ever(func(m *moment) bool {
		return j.anyAgent(func(a *server) bool {
			missed := 0
			for _, b := range j.agents() {
				if b.isPinged() && m.of(b).works() && !m.mayAnswer(a, b) {
					missed++
				}
			}
			return a.isPinged() && m.of(a).works() && missed >= watchers
		})
	})
}

// mayHaveChangedWatchers reports whether an agent has lately lost another one, and so may have taken its place.
func (j *Judge) mayHaveChangedWatchers() bool {
	return j.lately(pingWindow + sweepEvery).ever(func(m *moment) bool {
		return j.anyAgent(func(a *server) bool {
			return m.of(a).cantPing || j.anyAgent(func(b *server) bool { return !m.answers(a, b) })
		})
	})
}

// mayBeSearchedFor reports whether each agent may have tried a node once, because an agent has missed it while the
// cluster was new or another agent was away.
func (j *Judge) mayBeSearchedFor(node *server) bool {
	wasMissed := j.lately(pingWindow + sweepEvery).ever(func(m *moment) bool {
		return j.anyAgent(func(a *server) bool { return m.of(a).works() && !m.answers(a, node) })
	})
	return wasMissed && (time.Since(j.began) < 2*pingWindow || j.mayHaveChangedWatchers())
}
