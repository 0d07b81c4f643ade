package watch

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// A node without an agent is pinged by the prober for its kind (package probe). Shares do not apply to it, because a
// few agents can't cover many such nodes. Instead, background sweeps ping it less often while it is online.

const (
	// connectTime is long enough for the kernel to retransmit a lost SYN.
	connectTime = 3 * time.Second
	// connectsPerSecond is how many online nodes an agent connects to in the background, on average.
	connectsPerSecond = 200
	// restPerAgent limits all non-voters together to two connections a second per node, so that a large cluster
	// does not flood a printer. maxRest caps the resulting pause between one agent's pings.
	restPerAgent, maxRest = 500 * time.Millisecond, time.Minute
)

// isAgentless reports whether node i is a node without an agent.
func (s *sweep) isAgentless(i int) bool {
	_, ok := s.agentless[i]
	return ok
}

// timeOf returns how long the ping of node i may take.
func (s *sweep) timeOf(i int) time.Duration {
	timeout := s.w.cfg.PingTimeout
	if !s.isAgentless(i) {
		return timeout
	}
	return max(timeout, min(3*timeout, connectTime))
}

// letRest reuses the last status of the nodes without an agent that this background sweep skips.
func (s *sweep) letRest() {
	if !s.of.background || s.of.only != nil || len(s.agentless) == 0 {
		return
	}
	w := s.w
	every := time.Duration(len(s.agentless)) * time.Second / connectsPerSecond
	if !slices.Contains(w.cfg.Always(), s.ours.UID) { // voters ping more often, to notify sooner
		every = max(every, min(time.Duration(s.agents())*restPerAgent, maxRest))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range s.agentless {
		n := s.nodes[i]
		g := w.sightings[n.ID]
		if g != nil && g.Verdict == awa.Online && n.Changed <= w.last.state && time.Since(g.own) < every-w.cfg.Watch {
			st := g.last()
			st.Node, st.RTT = n, g.rtt
			s.out[i] = st
		}
	}
}

// agents returns how many nodes are meant to have an agent.
func (s *sweep) agents() int { return len(s.nodes) - len(s.agentless) }
