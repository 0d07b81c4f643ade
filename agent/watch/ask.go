package watch

import (
	"context"
	"errors"
	"slices"
	"time"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

const (
	// askNextAfter is how long an inquiry waits for one agent before it also asks the next.
	askNextAfter = 300 * time.Millisecond
	// minOpinionTime is the least time in which even a neighbor can be expected to ping a node and reply.
	minOpinionTime = 20 * time.Millisecond
)

// OpinionClient asks other agents to ping nodes. It must be safe for concurrent use.
type OpinionClient interface {
	// Opinions asks the agent at addr, a host:port, to ping nodes. It returns soon after ctx ends. The opinions pass
	// awa.CheckOpinions.
	Opinions(ctx context.Context, addr string, q awa.ProbeQuery) ([]awa.Opinion, error)
}

// inquiryState is what a task keeps of its questions, apart from the opinions.
type inquiryState struct {
	chosen []*awa.Node // the agents that have been put into a queue
	// witnessReports has the agents that others have named as reaching the node.
	witnessReports []witnessReport
	// goodbye is the newest that one of the agents got. This agent misses it if it was rebooting too.
	goodbye *awa.Goodbye
}

// witnessReport is a second-hand report that an agent reaches a node. See awa.Opinion for the flags.
type witnessReport struct {
	*verdict.Evidence
	isOnlyWitness, witnessIsAway bool
}

// question has the agents to ask about a node. For a node without an agent they take turns until one reaches it,
// because each of them may probe it. Otherwise all are asked at once.
type question struct {
	*task
	queue []*awa.Node
}

func (q question) agentsForTurn(turn int) []*awa.Node {
	switch {
	case q.AcceptsPings && turn == 0:
		return q.queue
	case !q.AcceptsPings && turn < len(q.queue) && !q.isReached():
		return q.queue[turn : turn+1]
	}
	return nil
}

// isReached reports whether the node has answered any agent in this sweep.
func (t *task) isReached() bool {
	return t.Own.IsAnswer() || slices.ContainsFunc(t.Opinions, (*verdict.Evidence).IsAnswer)
}

// inquiry asks other agents about nodes that have the same time for it.
type inquiry struct {
	s         *sweep
	questions []question
	isHurried bool
	// deadline is when a neighbor must have replied. Distance adds to it, as far as the caller's time allows.
	deadline        time.Time
	replied         chan struct{} // gets a value for each request that ends
	pendingRequests int
}

// ask starts to ask about each node that needs it the agents that choose returns, unless they have been chosen before.
// Hurried nodes get hurriedFor, and the others get until ends. s.inquiries counts until it is done.
func (s *sweep) ask(choose func(*task) []*awa.Node, ends func(*task) time.Time, hurriedFor time.Duration) {
	patient := &inquiry{s: s}
	hurried := &inquiry{s: s, isHurried: true, deadline: time.Now().Add(hurriedFor)}
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	s.forgetChoices()
	for t := range s.eachTask {
		if !t.needsOpinions() {
			continue
		}
		q := question{t, t.enqueue(choose(t))}
		switch {
		case len(q.queue) == 0:
		case t.isHurried:
			hurried.questions = append(hurried.questions, q)
		default:
			patient.questions = append(patient.questions, q)
			patient.deadline = diagnosis.Later(patient.deadline, ends(t))
		}
	}
	for _, q := range []*inquiry{patient, hurried} {
		if len(q.questions) > 0 {
			s.inquiries.Go(q.run)
		}
	}
}

// needsOpinions reports whether other agents could change the verdict that the evidence so far would give.
func (t *task) needsOpinions() bool {
	switch {
	case t.isSkipped, t.branchAgents != nil, t.isReached():
		return false
	case t.Own == nil: // its ping is still under way, or this agent sends none
		return !t.AcceptsPings
	case t.IsSelf:
		return t.Own.Outcome == verdict.WrongAgent
	case t.IsOutboundOnly: // also if it is too early for this agent to say
		return true
	}
	isFollowedUp := t.AcceptsPings && t.Own.Doubt == verdict.Loss
	return !isFollowedUp && (t.Own.IsMiss() || t.Own.Symptom == awa.CauseCantPing)
}

// enqueue returns those of the agents that have not been chosen for the task before.
func (t *task) enqueue(agents []*awa.Node) (queue []*awa.Node) {
	for _, agent := range agents {
		if asked := t.ensureInquiryState(); !slices.Contains(asked.chosen, agent) {
			asked.chosen = append(asked.chosen, agent)
			queue = append(queue, agent)
		}
	}
	return queue
}

func (t *task) ensureInquiryState() *inquiryState {
	if t.inquiryState == nil {
		t.inquiryState = &inquiryState{}
	}
	return t.inquiryState
}

// run makes the requests, and returns when all have ended.
func (q *inquiry) run() {
	ctx, cancel := context.WithCancel(q.s.ctx)
	q.replied = make(chan struct{})
	turns := 1
	for _, one := range q.questions {
		if !one.AcceptsPings {
			turns = max(turns, len(one.queue))
		}
	}
	step := min(askNextAfter, time.Until(q.s.scope.capByDeadline(q.deadline))/time.Duration(max(turns+2, 2*turns)))
	for turn := range turns {
		for _, r := range q.requests(turn) {
			q.pendingRequests++
			go func() {
				q.send(ctx, r)
				q.replied <- struct{}{}
			}()
		}
		q.await(time.After(step))
	}
	q.await(nil)
	cancel()
	for ; q.pendingRequests > 0; q.pendingRequests-- {
		<-q.replied
	}
}

// await waits until no reply could matter any more, or until timeout fires.
func (q *inquiry) await(timeout <-chan time.Time) {
	pinged := q.s.pingsDone
	for q.pendingRequests > 0 && !q.isSettled() {
		select {
		case <-q.replied:
			q.pendingRequests--
		case <-pinged:
			pinged = nil
		case <-timeout:
			return
		}
	}
}

// isSettled reports whether this agent or a watcher has reached each node. A spare's opinion is not enough, because the
// spare must be relieved as soon as a watcher reaches the node.
func (q *inquiry) isSettled() bool {
	q.s.m.mu.Lock()
	defer q.s.m.mu.Unlock()
	return !slices.ContainsFunc(q.questions, func(one question) bool {
		return !(one.isProbedHere && one.Own.IsAnswer()) && !q.s.watcherReaches(one.task)
	})
}

// request asks one agent about some nodes.
type request struct {
	agent *awa.Node
	tasks []*task
	// agentRTT is the round trip to the agent, and nodesTravelTime a guess at how long its slowest ping travels.
	agentRTT, nodesTravelTime time.Duration
	mayBeFar                  bool // the agent has not answered yet
}

// requests returns the requests of a turn.
func (q *inquiry) requests(turn int) map[*awa.Node]*request {
	m := q.s.m
	m.mu.Lock()
	defer m.mu.Unlock()
	all := map[*awa.Node]*request{}
	for _, one := range q.questions {
		for _, agent := range one.agentsForTurn(turn) {
			if all[agent] == nil {
				n := m.nodeOf(agent)
				all[agent] = &request{agent: agent, agentRTT: min(n.roundTrip(), m.cfg.PingTimeout),
					mayBeFar: n == nil || n.evidence.Answer() == nil}
			}
			r := all[agent]
			r.tasks = append(r.tasks, one.task)
			toNode := min(max(r.agentRTT, one.node.roundTrip(), one.node.roundTripFrom(agent)), m.cfg.PingTimeout)
			r.nodesTravelTime = max(r.nodesTravelTime, one.maxRoundTrips()*toNode)
		}
	}
	return all
}

// budget returns how long to wait for a reply, and how much of that the other agent gets for its pings. It uses that time
// up if one node is silent, and the reply must still arrive for the other nodes.
func (q *inquiry) budget(r *request) (wait, within time.Duration) {
	travel := verdict.SetUpTrips * r.agentRTT
	ends := q.deadline
	if !q.isHurried {
		ends = ends.Add(travel + r.nodesTravelTime)
	}
	wait = time.Until(q.s.scope.capByDeadline(ends))
	if wait-travel < q.s.minConclusiveWait(r.nodesTravelTime) { // count on the connection that the ping has left open
		travel = r.agentRTT
	}
	const marginShare = 12
	return wait, wait - wait/marginShare - travel
}

// send makes a request, and adds an opinion to each of its tasks.
func (q *inquiry) send(ctx context.Context, r *request) {
	s := q.s
	wait, within := q.budget(r)
	missing := verdict.Evidence{By: r.agent.Name, Began: time.Now()}
	var opinions []awa.Opinion
	var err error
	if within >= time.Millisecond {
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		opinions, err = s.opinionsOf(ctx, r, within)
	}
	if errors.Is(err, awa.ErrShortage) {
		s.askErr.Store(&err)
	}
	missing.Doubt = q.doubtOfNoReply(r, wait, err)
	missing.Ended = time.Now()
	itsTime := min(within.Truncate(time.Millisecond), s.m.timing.ProbeTime)
	ranOutOfTime := err == nil && missing.Ended.Sub(missing.Began) >= itsTime
	byID := make(map[uint64]*awa.Opinion, len(opinions))
	for i := range opinions {
		byID[opinions[i].ID] = &opinions[i]
	}
	now := s.m.cfg.Clock()
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	for _, t := range r.tasks {
		e := missing
		if o := byID[t.entry.ID]; o != nil {
			e = verdict.OfOpinion(r.agent.Name, *o)
			e.Began, e.Ended = missing.Began, missing.Ended
			s.addSkew(&e)
			s.doubtOpinion(t, &e, within)
			t.inquiryState.noteOpinion(o, &e, now)
			s.addWitnessReports(t)
		} else if ranOutOfTime || (err == nil && t.IsOutboundOnly) || s.isFirstSearch(t) {
			s.doubtOmission(t, &e)
		}
		s.addOpinion(t, r.agent, &e)
		if err != nil && r.mayBeFar && !t.AcceptsPings { // the next wave may ask again, and knows the distance
			t.inquiryState.chosen = slices.DeleteFunc(t.inquiryState.chosen, func(agent *awa.Node) bool { return agent == r.agent })
		}
	}
}

// opinionsOf asks an agent, which may be this one.
func (s *sweep) opinionsOf(ctx context.Context, r *request, within time.Duration) ([]awa.Opinion, error) {
	ids := make([]uint64, len(r.tasks))
	for i, t := range r.tasks {
		ids[i] = t.entry.ID
	}
	q := awa.ProbeQuery{Nodes: ids, Within: within, Background: s.scope.background}
	if r.agent == s.ownEntry {
		return s.m.Probe(ctx, q), nil
	}
	opinions, err := s.m.cfg.OpinionClient.Opinions(ctx, r.agent.Addr(), q)
	if err != nil {
		return nil, err
	}
	s.gotOpinions.Store(true)
	return opinions, nil
}

// addOpinion adds what an agent has said to a task. The caller holds m.mu.
func (s *sweep) addOpinion(t *task, agent *awa.Node, e *verdict.Evidence) {
	e.IsSecondhand = !t.AcceptsPings && !agent.HasLabels(t.entry.From())
	switch {
	case agent == s.ownEntry:
		e.By = ""
		t.Own = e
	case s.isWatcher(t, e.By):
		t.Opinions = slices.Insert(t.Opinions, 0, e)
	default:
		t.Opinions = append(t.Opinions, e)
	}
}

// addWitnessReports takes the opinions' word that a witness reaches the node, if only other agents reach that witness.
// No agent passes hearsay on. The caller holds m.mu.
func (s *sweep) addWitnessReports(t *task) {
	if t.inquiryState == nil {
		return
	}
	for _, h := range t.inquiryState.witnessReports {
		agent := s.list.nodeNamed(h.By)
		if agent == nil || h.witnessIsAway || t.isReached() {
			continue
		}
		if _, answers := s.lastAnswerOf(agent); !answers && s.isRelayed(agent) {
			t.Opinions = append(t.Opinions, h.Evidence)
		}
	}
}

// noteOpinion keeps what an opinion says besides its result e. It arrived at the time now.
func (a *inquiryState) noteOpinion(o *awa.Opinion, e *verdict.Evidence, now time.Time) {
	if o.Witness != "" && o.Witness != e.By {
		answer := &verdict.Evidence{Outcome: verdict.Answered, By: o.Witness, IsSecondhand: true, Began: e.Began, Ended: e.Ended}
		a.witnessReports = append(a.witnessReports,
			witnessReport{Evidence: answer, isOnlyWitness: o.WitnessIsOnly, witnessIsAway: o.WitnessIsAway})
	}
	at := now.Add(-o.GoodbyeAgo)
	if o.Goodbye != nil && (a.goodbye == nil || at.After(a.goodbye.At)) {
		a.goodbye = &awa.Goodbye{At: at, Reason: o.Goodbye.Reason, Instance: o.Goodbye.Instance}
	}
}
