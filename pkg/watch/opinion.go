package watch

import (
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
	// opinionLasts is how long background sweeps reuse a second opinion of a
	// node that stays away. If they asked at each sweep, a dead node would cost
	// every agent several times the pings of a live one.
	opinionLasts = 30 * time.Second
	// justDied is how long after the first missed ping an agent that still sees a node may have
	// looked before it died. The next sweep asks again.
	justDied = 3 * time.Second
)

// Prober asks other agents to ping nodes. It is called from many goroutines at
// once.
type Prober interface {
	// Probe asks the agent at addr, a host:port, for its own pings of nodes, by
	// their ids, within a time. It returns soon after ctx ends. A node that
	// the agent learned nothing of is left out.
	Probe(ctx context.Context, addr string, ids []uint64, within time.Duration) ([]awa.Opinion, error)
}

// opinion is what other agents said of a node that did not answer us.
type opinion struct {
	asked  int      // how many said anything
	seenBy []string // names of those that it answered, sorted
	at     time.Time
}

// Probe pings nodes for another agent that got no answer from them. It returns
// this agent's own view within the given time (0: Config.PingTimeout), asks nobody
// further, and changes nothing of what is remembered. Ids that are not on the
// list, and nodes that nothing was learned of, are left out.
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
	s := newSweep(ctx, w)
	s.ends = ends
	ids = slices.Sorted(slices.Values(ids))
	s.only(func(n awa.Node) bool {
		_, wanted := slices.BinarySearch(ids, n.ID)
		return wanted
	})
	s.run()
	all := make([]awa.Opinion, 0, len(s.out))
	for _, st := range s.out {
		if !st.Since.IsZero() {
			all = append(all, awa.Opinion{ID: st.Node.ID, Verdict: st.Verdict, Stage: st.Stage, Error: st.Error, RTT: st.RTT})
		}
	}
	return all
}

// askOthers gets second opinions of the nodes that failed, and makes them part
// of the sweep's verdicts.
func (s *sweep) askOthers() {
	var ids []uint64 // to ask for
	opinions := map[uint64]opinion{}
	for _, st := range s.out {
		if st.Verdict == awa.Online || st.Since.IsZero() {
			continue
		}
		if s.of.knownOpinion != nil {
			if o, ok := s.of.knownOpinion(st.Node); ok {
				opinions[st.Node.ID] = o
				continue
			}
		}
		ids = append(ids, st.Node.ID)
	}
	s.gather(ids, opinions)
	for i := range s.out {
		st := &s.out[i]
		if o, ok := opinions[st.Node.ID]; ok {
			st.Asked, st.SeenBy, s.opinions[i] = o.asked, o.seenBy, o
			if len(o.seenBy) > 0 {
				st.Verdict = awa.Unreachable
			}
		} else if st.Verdict == awa.Offline && !st.Since.IsZero() && s.w.calls(st.Node, s.pings[i]) {
			st.Verdict = awa.Unreachable // the fault is on the way from here
		}
	}
}

// calls reports whether the agent of a node that has not answered this ping runs all the same, because it has called
// this one after the first ping that it did not answer.
func (w *Watcher) calls(n awa.Node, ping time.Time) bool {
	w.mu.Lock()
	if g := w.sightings[n.ID]; g != nil && g.uid == n.UID && !g.missed.IsZero() {
		ping = g.missed
	}
	w.mu.Unlock()
	return n.UID != "" && w.cfg.Calls(n.UID, ping)
}

// gather asks some agents for their opinions of nodes, all at once.
func (s *sweep) gather(ids []uint64, to map[uint64]opinion) {
	others := s.others()
	if len(ids) == 0 || len(others) == 0 {
		return
	}
	// A little is left for the way there and back.
	within := s.timeLeft()
	ctx, cancel := context.WithTimeout(s.ctx, within)
	defer cancel()
	within -= within / 12
	answers, errs := s.w.ask(ctx, others, ids, within)
	s.unasked(ids, errs)
	for i, answer := range answers {
		wanted := make(map[uint64]bool, len(ids))
		for _, id := range ids {
			wanted[id] = true
		}
		for _, o := range answer {
			if wanted[o.ID] {
				delete(wanted, o.ID) // one voice each
				to[o.ID] = to[o.ID].with(others[i].Name, o.Verdict == awa.Online)
			}
		}
	}
}

// ask asks agents for their opinions of nodes, all at once. One that does not answer has none, and an error.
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

// unasked notes when this agent could ask nobody because it lacks something itself.
// Then it has learned nothing of the nodes, since one that only this agent can't reach would
// seem dead.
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

// with adds one agent's opinion.
func (o opinion) with(name string, online bool) opinion {
	o.asked++
	o.at = time.Now()
	if online {
		o.seenBy = append(o.seenBy, name)
		slices.Sort(o.seenBy)
	}
	return o
}

// timeLeft is what remains for second opinions: a whole sweep takes 2.2 times
// the time of a ping. It is never less than half a ping, in which a second
// attempt has its place too: only a list so long that its own pings took 1.7
// times one makes a sweep longer.
func (s *sweep) timeLeft() time.Duration {
	timeout := s.w.cfg.PingTimeout
	left := max(timeout*22/10-time.Since(s.began), timeout/2)
	if !s.of.due.IsZero() {
		left = min(left, time.Until(s.of.due))
	}
	return left
}

// others picks the agents to ask: some of those that have just answered, and
// hold the same list.
func (s *sweep) others() []awa.Node {
	if s.w.cfg.Prober == nil {
		return nil
	}
	var all []awa.Node
	for _, st := range s.everyone() {
		if sameHistory(&st, &s.ours) && st.Self.UID != s.ours.UID {
			all = append(all, st.Node)
		}
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(len(all), asked)]
}
