package watch

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
)

const (
	// asked is how many other agents are asked for a second opinion.
	asked = 3
	// opinionLasts is how long background sweeps reuse a second opinion on a node that stays away. Asking in every
	// sweep would make a dead node cost each agent several times the pings of a live node.
	opinionLasts = 30 * time.Second
	// justDied is the time after the first missed ping during which an "online" opinion may predate the node's
	// death. Such an opinion is not reused.
	justDied = 3 * time.Second
)

// Prober asks other agents to ping nodes. It must be safe for concurrent use.
type Prober interface {
	// Probe asks the agent at addr, a host:port, to ping the nodes with the given ids within the given time. It
	// returns soon after ctx ends. The opinions pass awa.CheckOpinions.
	Probe(ctx context.Context, addr string, ids []uint64, within time.Duration) ([]awa.Opinion, error)
}

// opinion summarizes the second opinions on a node that did not answer us.
type opinion struct {
	asked  int      // number of agents that gave an opinion
	seenBy []string // sorted names of the agents that reached it
	at     time.Time
	// goodbye is the newest that one of the agents got. This agent misses it if it was rebooting too.
	goodbye *awa.Goodbye
}

// Probe pings nodes on behalf of another agent that got no answer from them. It returns within the given time (0
// means Config.PingTimeout), asks no other agents, and does not update the sightings. Unlisted ids and nodes
// without a result are omitted.
func (w *Watcher) Probe(ctx context.Context, ids []uint64, within time.Duration) []awa.Opinion {
	if within <= 0 {
		within = w.cfg.PingTimeout
	}
	ends := time.Now().Add(within)
	wait, cancel := context.WithDeadline(ctx, ends)
	defer cancel()
	select {
	case w.probes <- struct{}{}:
		defer func() { <-w.probes }()
	case <-wait.Done():
		return []awa.Opinion{}
	}
	ids = slices.Sorted(slices.Values(ids))
	s := newSweep(ctx, w, scope{only: func(n awa.Node) bool {
		_, wanted := slices.BinarySearch(ids, n.ID)
		return wanted
	}})
	s.ends = ends
	s.run()
	all := make([]awa.Opinion, 0, len(s.out))
	for _, st := range s.out {
		if !st.Since.IsZero() {
			all = append(all, w.opinionOf(st))
		}
	}
	return all
}

// opinionOf returns the result of a ping for another agent, with the goodbye that explains it.
func (w *Watcher) opinionOf(st awa.NodeStatus) awa.Opinion {
	o := awa.Opinion{ID: st.Node.ID, Verdict: st.Verdict, Stage: st.Stage, Error: st.Error, RTT: st.RTT}
	w.mu.Lock()
	defer w.mu.Unlock()
	if g := w.sightingOf(st.Node); g != nil && g.Goodbye != nil && st.Verdict == awa.Offline {
		o.Goodbye = &awa.Goodbye{Reason: g.Goodbye.Reason, Instance: g.Goodbye.Instance}
		o.GoodbyeAgo = max(0, w.cfg.Clock().Sub(g.Goodbye.At))
	}
	return o
}

// failed returns the indices of the nodes whose pings failed.
func (s *sweep) failed() []int {
	return s.indices(func(i int) bool { return s.out[i].Verdict != awa.Online && !s.out[i].Since.IsZero() })
}

// askOthers gets second opinions on the nodes that failed, and updates their verdicts.
func (s *sweep) askOthers() {
	failed := s.failed()
	if len(failed) == 0 {
		return
	}
	var ids []uint64 // nodes that need a new opinion
	others := s.others()
	for _, i := range failed {
		// If no agent answers now, an old opinion would hide that this agent may be cut off.
		if s.of.background && s.opinions[i].asked == 0 && len(others) > 0 {
			if known := s.w.knownOpinion(s.nodes[i]); !s.isWithdrawn(known, s.nodes[i]) {
				s.opinions[i] = known
			}
		}
		if s.opinions[i].asked == 0 {
			ids = append(ids, s.nodes[i].ID)
		}
	}
	s.gather(ids, others)
	for _, i := range s.failed() {
		st, o := &s.out[i], s.opinions[i]
		st.Asked, st.SeenBy = o.asked, o.seenBy
		if st.Verdict == awa.Offline && !s.pings[i].IsZero() {
			s.w.noteCalls(st, s.pings[i])
		}
		onlyCalls := o.asked == 0 && st.Calls
		if len(o.seenBy) > 0 || onlyCalls {
			st.Verdict = awa.Unreachable // only the path from this agent is broken
		}
	}
}

// isWithdrawn reports whether an agent that had reached a node has gone away, or now misses the node too.
func (s *sweep) isWithdrawn(o opinion, n awa.Node) bool {
	if len(o.seenBy) == 0 {
		return false
	}
	return slices.ContainsFunc(s.out, func(witness awa.NodeStatus) bool {
		if !slices.Contains(o.seenBy, witness.Node.Name) {
			return false
		}
		return witness.Verdict != awa.Online || witness.Self != nil && slices.Contains(witness.Self.Sees, n.ID)
	})
}

// gather asks some agents for their opinions of nodes, all at once.
func (s *sweep) gather(ids []uint64, others []awa.Node) {
	if len(ids) == 0 || len(others) == 0 {
		return
	}
	within := s.timeLeft()
	ctx, cancel := context.WithTimeout(s.ctx, within)
	defer cancel()
	answers, errs := s.w.ask(ctx, others, ids, within-within/12) // the rest is for the round trip
	s.unasked(ids, errs)
	for a, answer := range answers {
		for _, o := range answer {
			i, _ := s.index(o.ID)
			s.opinions[i].add(others[a].Name, o, s.w.cfg.Clock())
		}
	}
}

// ask asks agents concurrently for their opinions on nodes. answers and errs are indexed like agents.
func (w *Watcher) ask(ctx context.Context, agents []awa.Node, ids []uint64,
	within time.Duration) (answers [][]awa.Opinion, errs []error) {
	answers, errs = make([][]awa.Opinion, len(agents)), make([]error, len(agents))
	var all sync.WaitGroup
	for i, n := range agents {
		all.Go(func() { answers[i], errs[i] = w.cfg.Prober.Probe(ctx, n.Addr(), ids, within) })
	}
	all.Wait()
	return answers, errs
}

// unasked discards the nodes' results if every request failed with awa.ErrShortage. Otherwise a node that only this
// agent can't reach would look dead.
func (s *sweep) unasked(ids []uint64, errs []error) {
	for _, err := range errs {
		if !errors.Is(err, awa.ErrShortage) {
			return
		}
	}
	s.noteShortage(errs[0])
	for _, id := range ids {
		i, _ := s.index(id)
		s.out[i].Since = time.Time{}
	}
}

// add adds the opinion of the named agent, which arrived at the time now.
func (o *opinion) add(name string, theirs awa.Opinion, now time.Time) {
	o.asked++
	o.at = time.Now()
	if theirs.Verdict == awa.Online {
		o.seenBy = append(o.seenBy, name)
		slices.Sort(o.seenBy)
	}
	if g, at := theirs.Goodbye, now.Add(-theirs.GoodbyeAgo); g != nil && (o.goodbye == nil || at.After(o.goodbye.At)) {
		o.goodbye = &awa.Goodbye{At: at, Reason: g.Reason, Instance: g.Instance}
	}
}

// timeLeft returns the time left for second opinions, given that a sweep takes 2.2 ping timeouts. Unless the
// caller's deadline is earlier, it is at least half a timeout, enough for a second attempt. A sweep therefore
// overruns only if its own pings took more than 1.7 timeouts.
func (s *sweep) timeLeft() time.Duration {
	timeout := s.w.cfg.PingTimeout
	left := max(timeout*22/10-time.Since(s.began), timeout/2)
	if !s.of.due.IsZero() {
		left = min(left, time.Until(s.of.due))
	}
	return left
}

// others picks the agents to ask among those that just answered and have our history. It prefers those that miss the
// fewest of the failed nodes, so that a node which only one agent reaches is not called offline. Ties are random.
func (s *sweep) others() []awa.Node {
	type candidate struct {
		node   awa.Node
		misses int
	}
	var all []candidate
	for _, st := range s.everyone() {
		if sameHistory(&st, &s.ours) && st.Self.UID != s.ours.UID {
			all = append(all, candidate{st.Node, s.countFailed(st.Self.Sees)})
		}
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(a.misses, b.misses) })
	var picked []awa.Node
	for _, c := range all[:min(len(all), asked)] {
		picked = append(picked, c.node)
	}
	return picked
}

// countFailed returns how many of the nodes with the given ids are in this sweep and not online.
func (s *sweep) countFailed(ids []uint64) (failed int) {
	for _, id := range ids {
		if i, ok := s.index(id); ok && s.out[i].Verdict != awa.Online {
			failed++
		}
	}
	return failed
}
