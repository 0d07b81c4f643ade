package watch

import (
	"context"
	"errors"
	"time"

	"are-we-alive/pkg/awa"
)

// askNextAfter is how long an inquiry waits for one agent before it also asks the next.
const askNextAfter = 300 * time.Millisecond

// agentOpinion is one agent's opinion on an assigned node.
type agentOpinion struct {
	awa.Opinion
	agent     string    // its name
	byWatcher bool      // as opposed to a spare
	at        time.Time // when the agent got that result, at the earliest
}

// inquiry asks agents about assigned nodes. Each node has its own queue of agents, which are asked in turn until one
// reaches it, because each agent that is asked may probe the node.
type inquiry struct {
	s      *sweep
	queues map[int][]awa.Node // by node index

	answers chan answer
	running int          // requests that have not ended
	reached map[int]bool // the nodes that an agent has reached
	settled map[int]bool // those that a watcher has reached
}

// answer is the result of one request.
type answer struct {
	agent    string
	askedAt  time.Time
	opinions []awa.Opinion
}

// inquire runs an inquiry for the given time at most, and adds the opinions to the nodes' assignments.
//
// It ends early only if watchers have reached all nodes. A spare's opinion is not enough, because the spare must be
// relieved as soon as a watcher reaches the node.
func (s *sweep) inquire(ctx context.Context, queues map[int][]awa.Node, within time.Duration) {
	turns := 0
	for _, queue := range queues {
		turns = max(turns, len(queue))
	}
	if turns == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	q := &inquiry{s: s, queues: queues, answers: make(chan answer), reached: map[int]bool{}, settled: map[int]bool{}}
	step := min(askNextAfter, within/time.Duration(turns+2))
	for turn := 0; turn < turns && ctx.Err() == nil; turn++ {
		q.ask(ctx, turn)
		q.collect(time.After(step))
	}
	q.collect(nil)
	cancel()
	for q.running > 0 {
		q.add(<-q.answers)
	}
}

// ask asks the agents whose turn it is about the nodes that nobody has reached yet.
func (q *inquiry) ask(ctx context.Context, turn int) {
	agents := map[string]awa.Node{}
	ids := map[string][]uint64{}
	for i, queue := range q.queues {
		if turn < len(queue) && !q.reached[i] {
			agent := queue[turn]
			agents[agent.Name] = agent
			ids[agent.Name] = append(ids[agent.Name], q.s.nodes[i].ID)
			q.s.assigned[i].asked = append(q.s.assigned[i].asked, agent.Name)
		}
	}
	for name, agent := range agents {
		q.running++
		go func() {
			askedAt := time.Now()
			q.answers <- answer{name, askedAt, q.s.opinionsOf(ctx, agent, ids[name])}
		}()
	}
}

// opinionsOf asks an agent, which may be this one, about nodes. It returns none if the agent doesn't answer.
func (s *sweep) opinionsOf(ctx context.Context, agent awa.Node, ids []uint64) []awa.Opinion {
	deadline, _ := ctx.Deadline()
	within := max(lessRoundTrip(time.Until(deadline)), time.Millisecond)
	if agent.UID == s.ours.UID {
		return s.w.Probe(ctx, ids, within)
	}
	opinions, err := s.w.cfg.Prober.Probe(ctx, agent.Addr(), ids, within)
	if errors.Is(err, awa.ErrShortage) {
		s.noteShortage(err)
	}
	if err != nil {
		return nil
	}
	return opinions
}

// collect takes answers until there is nothing to wait for, or until timeout fires.
func (q *inquiry) collect(timeout <-chan time.Time) {
	for q.running > 0 && len(q.settled) < len(q.queues) {
		select {
		case a := <-q.answers:
			q.add(a)
		case <-timeout:
			return
		}
	}
}

// add records an answer.
func (q *inquiry) add(a answer) {
	q.running--
	for _, o := range a.opinions {
		i, _ := q.s.index(o.ID)
		assigned := q.s.assigned[i]
		opinion := agentOpinion{
			Opinion:   o,
			agent:     a.agent,
			byWatcher: assigned.roster.isWatcher(a.agent),
			at:        a.askedAt.Add(-o.Age),
		}
		assigned.opinions = append(assigned.opinions, opinion)
		if o.Verdict != awa.Online {
			continue
		}
		q.reached[i] = true
		if opinion.byWatcher {
			q.settled[i] = true
		}
	}
}
