package doctor

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// Doctor decides nothing itself. This file turns its pings into evidence for package verdict, and so into the status
// that package diagnosis reads.

// FailedContact returns the status of an address whose ping has failed, for an agent that is known only by that
// address, as in join. No other agent has an opinion on it, so a failed lookup is the fault of the server that asked.
func FailedContact(n awa.Node, err error) awa.NodeStatus {
	return decide(n, verdict.OfError(err), nil, true)
}

// decide returns the status that doctor's ping and the opinions yield. If the node is presumed alive, that counts as
// an answer against a failed lookup.
func decide(n awa.Node, own verdict.Evidence, opinions []*verdict.Evidence, isPresumedAlive bool) awa.NodeStatus {
	round := verdict.Round{Own: &own, AcceptsPings: true}
	switch {
	case own.Stage == awa.StageResolve && isPresumedAlive:
		round.Opinions = []*verdict.Evidence{{Outcome: verdict.Answered}}
	case own.Outcome != verdict.WrongAgent: // a wrong key or address needs repair here, whatever others reach
		round.Opinions = opinions
	}
	var record verdict.Record
	record.Add(&round)
	d := verdict.Decide(&record, &round, verdict.Timing{})
	d.Opinions = opinions
	return d.Status(&n, round.Began, round.Began)
}

// evidenceOf returns what doctor's own ping shows of an agent.
func (e *exam) evidenceOf(a answer) verdict.Evidence {
	wrongAgent := func(cause awa.Cause) verdict.Evidence {
		return verdict.Evidence{Outcome: verdict.WrongAgent, Stage: awa.StageReply, Symptom: cause, Self: &a.self}
	}
	switch {
	case errors.Is(a.err, errKeyless):
		return wrongAgent(awa.CauseCalledKeyless)
	case errors.Is(a.err, awa.ErrPlainHTTP) && e.KeyFile == "":
		return wrongAgent(awa.CauseCallerKeyless)
	case a.err != nil:
		return verdict.OfError(a.err)
	}
	expected := a.node
	if a.joining { // only the address is known, so any agent of the cluster is the right one
		expected.Name = a.self.Name
	}
	evidence := verdict.OfAnswer(&expected, &a.self, e.local().self.Cluster)
	if evidence.IsAnswer() {
		evidence.Skew = a.skew
		evidence.SkewError = a.skewError
	}
	return evidence
}

// isWell reports whether an agent answers as it should.
func (e *exam) isWell(a answer) bool { return e.evidenceOf(a).Outcome == verdict.Answered }

// hasOtherKey reports whether an agent doesn't answer because it has another key than doctor, or doctor has none.
func (e *exam) hasOtherKey(a answer) bool {
	cause := e.evidenceOf(a).Symptom
	return cause == awa.CauseOtherKey || cause == awa.CauseCallerKeyless
}

// isSpare reports whether a is an address in join that the agent doesn't need, because it has a node list.
func (e *exam) isSpare(a answer) bool { return a.joining && len(e.list().nodes) > 0 }

// ownNode returns this server's node on the list, or as it is configured if the list doesn't have it.
func (e *exam) ownNode() awa.Node {
	if i := slices.IndexFunc(e.answers(), func(a answer) bool { return a.own }); i >= 0 {
		return e.answers()[i].node
	}
	return awa.Node{Name: e.Name, Host: e.Host, Port: e.Port}
}

// pinged returns the cluster as doctor's own pings show it. The local agent counts as online, because agentHere reports
// its faults. Nodes without an agent are not judged.
func (e *exam) pinged() awa.ClusterStatus {
	own := e.ownNode()
	st := awa.ClusterStatus{Agent: own.Name, Nodes: []awa.NodeStatus{{Node: own, Verdict: awa.Online}}, Isolated: true}
	for _, a := range e.answers() {
		isFailedSpare := e.isSpare(a) && !e.isWell(a)
		if a.own || isFailedSpare {
			continue
		}
		n := decide(a.node, e.evidenceOf(a), nil, a.joining)
		n.Vitals = awa.Vitals{} // they are not a result of the ping
		st.Nodes = append(st.Nodes, n)
		if e.isWell(a) {
			st.Isolated = false
		}
	}
	for _, n := range e.unpingedServers() {
		st.Nodes = append(st.Nodes, n)
		if n.Verdict == awa.Online {
			st.Isolated = false
		}
	}
	for _, n := range e.list().nodes {
		if n.Kind() != awa.KindAgent {
			st.Nodes = append(st.Nodes, awa.NodeStatus{Node: n, Verdict: awa.Unjudged})
		}
	}
	return st
}

// confirmed returns the ping results, and adds the local agent's and a witness's opinion of each failed agent.
// hasOpinion reports whether the status has a witness's opinion, or there is no witness to ask.
func (e *exam) confirmed(ctx context.Context) (st awa.ClusterStatus, hasOpinion bool) {
	st = e.pinged()
	if !slices.ContainsFunc(st.Nodes, hasFailed) {
		return st, true
	}
	var agent, witness awa.ClusterStatus
	var asked sync.WaitGroup
	asked.Go(func() { agent = e.agentView(ctx) })
	asked.Go(func() { witness = e.witnessView(ctx) })
	foundElsewhere := len(e.places()) > 0
	asked.Wait()

	st.Answered = agent.Answered || diagnosis.Answered(agent) || foundElsewhere
	byAgent, byWitness := byID(agent), byID(witness)
	answers := map[uint64]answer{}
	for _, a := range e.answers() {
		answers[a.node.ID] = a
	}
	for i, n := range st.Nodes {
		if id := n.Node.ID; hasFailed(n) && answers[id].node.ID != 0 {
			st.Nodes[i] = e.reconsider(answers[id], opinionsOf(witness.Agent, byWitness[id]), byAgent[id])
		}
	}
	return st, len(witness.Nodes) > 0 || len(e.witnesses()) == 0
}

func hasFailed(n awa.NodeStatus) bool { return n.Verdict != awa.Online && n.Verdict != awa.Unjudged }

func byID(st awa.ClusterStatus) map[uint64]awa.NodeStatus {
	nodes := make(map[uint64]awa.NodeStatus, len(st.Nodes))
	for _, n := range st.Nodes {
		nodes[n.Node.ID] = n
	}
	return nodes
}

// opinionsOf returns what a witness sees of a node as evidence.
func opinionsOf(witness string, seen awa.NodeStatus) []*verdict.Evidence {
	switch seen.Verdict {
	case "", awa.Unjudged:
		return nil
	case awa.Online:
		return []*verdict.Evidence{{By: witness, Outcome: verdict.Answered}}
	}
	return []*verdict.Evidence{{By: witness, Outcome: verdict.Failed}}
}

// reconsider returns the status after a failed ping, given opinions and what the local agent knows. If the node is
// silent to both in the same way, the agent's status is better: it has goodbyes, calls and more second opinions.
func (e *exam) reconsider(a answer, opinions []*verdict.Evidence, known awa.NodeStatus) awa.NodeStatus {
	isAlive := known.Verdict != "" && !diagnosis.IsDead(known.Verdict) // the agent remembers addresses
	n := decide(a.node, e.evidenceOf(a), opinions, isAlive)
	switch {
	case known.HasLeft() && hasFailed(n): // another server may have its address
		return known
	case known.Verdict == "", n.Verdict == awa.Mismatch:
	case hasFailed(known) && failsAlike(n, known):
		n = known
		n.Flapping = 0 // doctor reports the present state
	default:
		n.Goodbye = known.Goodbye
	}
	return n
}

// failsAlike reports whether doctor's ping failed like the agent's. Only the agent also tries an ICMP echo.
func failsAlike(own, known awa.NodeStatus) bool {
	cause := known.Symptom
	if cause == awa.CauseOnlyPing {
		cause = awa.CauseNoAnswer
	}
	return own.Stage == known.Stage && own.Symptom == cause
}

// agentView returns what the local agent sees now, or its last sweep if it doesn't reply in time.
func (e *exam) agentView(ctx context.Context) awa.ClusterStatus {
	if !e.local().runs() {
		return awa.ClusterStatus{}
	}
	if st := e.sweep(ctx, e.Addr); len(st.Nodes) > 0 {
		return st
	}
	return e.status()
}

// witnessView returns what the first witness that replies sees now.
func (e *exam) witnessView(ctx context.Context) awa.ClusterStatus {
	for _, by := range e.witnesses() {
		if st := e.sweep(ctx, by.Addr()); len(st.Nodes) > 0 {
			return st
		}
	}
	return awa.ClusterStatus{}
}

const (
	// askedOthers is how many other agents are asked for what they see.
	askedOthers = 3
	// sweepTimeout limits the wait for their answers. They ping twice and ask for second opinions.
	sweepTimeout = 2500 * time.Millisecond
)

// witnesses returns up to askedOthers other agents that answer.
func (e *exam) witnesses() (all []awa.Node) {
	for _, a := range e.answers() {
		if !a.own && e.isWell(a) && !a.self.IsOriginal() && len(all) < askedOthers {
			all = append(all, a.node)
		}
	}
	return all
}

// sweep asks the agent at addr to ping the named nodes, or all nodes. The status has no nodes if it does not reply.
func (e *exam) sweep(ctx context.Context, addr string, names ...string) awa.ClusterStatus {
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
	status, _ := e.Ask.ClusterStatus(ctx, addr, false, names...)
	return status
}
