package watch

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
)

const (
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

// failed returns the indices of the nodes whose pings failed.
func (s *sweep) failed() []int {
	return s.indices(func(i int) bool {
		st := &s.statuses[i]
		return st.Verdict != awa.Online && st.Verdict != awa.Unjudged && !st.Since.IsZero()
	})
}

// askOthers gets second opinions on the nodes that failed, and updates their verdicts.
func (s *sweep) askOthers() {
	failed := slices.DeleteFunc(s.failed(), func(i int) bool { return s.assigned[i] != nil })
	hurried, patient := s.splitHurried(failed)
	hurriedUnreached, unreached := s.splitHurried(s.unreached())
	peers := s.peers()
	within := s.timeLeft()
	rounds := []*round{
		s.newRound(patient, peers, within),
		s.newRound(hurried, peers, min(within, hurriedOpinions)),
	}

	var all sync.WaitGroup
	all.Go(s.prepareSecondStep(unreached))
	for _, r := range rounds {
		all.Go(func() { r.answering = s.pingSilent(r.nodes, r.within) })
		all.Go(func() { r.errs = s.gather(r.requests, r.within) })
	}
	all.Wait()

	for _, r := range rounds {
		s.discardIfShortage(r.requests, r.errs)
		for _, i := range r.answering {
			s.statuses[i].Symptom = awa.CauseOnlyPing
		}
	}
	s.judge(unreached)
	s.judgeHurried(hurriedUnreached)
	for _, i := range hurried {
		if s.hurried[i] == knownDown && s.opinions[i].asked == 0 && len(peers) > 0 { // they had too little time
			s.opinions[i] = s.w.knownOpinion(s.nodes[i])
		}
	}
	for _, i := range failed {
		if !s.statuses[i].Since.IsZero() {
			s.applyOpinion(i)
		}
	}
}

// round is the second opinions on failed nodes that have the same time for them.
type round struct {
	nodes    []int
	within   time.Duration
	requests []request

	errs      []error // of the requests
	answering []int   // the nodes whose servers answer ICMP echo
}

func (s *sweep) newRound(nodes []int, peers []peer, within time.Duration) *round {
	return &round{nodes: nodes, within: within, requests: s.requests(s.withoutOpinion(nodes, peers), peers)}
}

// withoutOpinion returns those of the failed nodes that need a new opinion. A background sweep reuses recent ones.
func (s *sweep) withoutOpinion(failed []int, peers []peer) (nodes []int) {
	// If no agent answers now, an old opinion would hide that this agent may be cut off.
	mayReuse := s.scope.background && len(peers) > 0
	for _, i := range failed {
		if mayReuse && s.opinions[i].asked == 0 {
			if known := s.w.knownOpinion(s.nodes[i]); !s.isWithdrawn(known, s.nodes[i]) {
				s.opinions[i] = known
			}
		}
		if s.opinions[i].asked == 0 {
			nodes = append(nodes, i)
		}
	}
	return nodes
}

// applyOpinion updates the status of a failed node with the second opinions on it.
func (s *sweep) applyOpinion(i int) {
	st := &s.statuses[i]
	o := s.opinions[i]
	st.Asked = o.asked
	st.SeenBy = o.seenBy
	if st.Verdict == awa.Offline && !s.pingedAt[i].IsZero() {
		s.w.noteCalls(st, s.pingedAt[i], s.timedOut[i])
	}
	onlyCalls := o.asked == 0 && st.Calls
	if len(o.seenBy) > 0 || onlyCalls {
		st.Verdict = awa.Unreachable // only the path from this agent is broken
	}
}

// isWithdrawn reports whether an agent that had reached a node has gone away, or now misses the node too.
func (s *sweep) isWithdrawn(o opinion, n awa.Node) bool {
	if len(o.seenBy) == 0 {
		return false
	}
	return slices.ContainsFunc(s.statuses, func(witness awa.NodeStatus) bool {
		if !slices.Contains(o.seenBy, witness.Node.Name) {
			return false
		}
		missesIt := witness.Self != nil && slices.Contains(witness.Self.NotOnline(), n.ID)
		return witness.Verdict != awa.Online || missesIt
	})
}

// gather makes the requests all at once, and adds the answers to s.opinions. It returns each request's error.
func (s *sweep) gather(requests []request, within time.Duration) []error {
	ctx, cancel := context.WithTimeout(s.ctx, within)
	defer cancel()
	answers, errs := s.w.ask(ctx, requests, lessRoundTrip(within))
	for r, answer := range answers {
		for _, o := range answer {
			i, _ := s.index(o.ID)
			s.opinions[i].add(requests[r].agent.Name, o, s.w.cfg.Clock())
		}
	}
	return errs
}

// lessRoundTrip returns how much of a request's time the other agent gets for its pings.
func lessRoundTrip(within time.Duration) time.Duration { return within - within/12 }

// ask makes requests concurrently. The answers and errors are indexed like requests.
func (w *Watcher) ask(ctx context.Context, requests []request, within time.Duration) ([][]awa.Opinion, []error) {
	answers := make([][]awa.Opinion, len(requests))
	errs := make([]error, len(requests))
	var all sync.WaitGroup
	for i, r := range requests {
		all.Go(func() { answers[i], errs[i] = w.cfg.Prober.Probe(ctx, r.agent.Addr(), r.ids, within) })
	}
	all.Wait()
	return answers, errs
}

// discardIfShortage discards the nodes' results if every request failed with awa.ErrShortage. Otherwise a node
// that only this agent can't reach would look dead.
func (s *sweep) discardIfShortage(requests []request, errs []error) {
	isOther := func(err error) bool { return !errors.Is(err, awa.ErrShortage) }
	if len(errs) == 0 || slices.ContainsFunc(errs, isOther) {
		return
	}
	s.noteShortage(errs[0])
	for _, r := range requests {
		for _, id := range r.ids {
			i, _ := s.index(id)
			s.statuses[i].Since = time.Time{}
		}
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
	if theirs.Goodbye == nil {
		return
	}
	at := now.Add(-theirs.GoodbyeAgo)
	if o.goodbye == nil || at.After(o.goodbye.At) {
		o.goodbye = &awa.Goodbye{At: at, Reason: theirs.Goodbye.Reason, Instance: theirs.Goodbye.Instance}
	}
}

// timeLeft returns the time left for second opinions, given that a sweep takes 2.2 ping timeouts. Unless the
// caller's deadline is earlier, it is at least half a timeout, enough for a second attempt. A sweep therefore
// overruns only if its own pings took more than 1.7 timeouts.
func (s *sweep) timeLeft() time.Duration {
	timeout := s.w.cfg.PingTimeout
	left := max(timeout*22/10-time.Since(s.began), timeout/2)
	if !s.scope.due.IsZero() {
		left = min(left, time.Until(s.scope.due))
	}
	return left
}
