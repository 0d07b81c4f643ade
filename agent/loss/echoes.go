package loss

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// witness is another agent that measures its paths to the nodes that are watched by ping.
type witness struct {
	agent  awa.Node
	echoes *awa.Echoes
}

// updateEchoes judges the nodes that are watched by ping, and selects the samples that other agents get. The caller
// holds mu.
func (m *Meter) updateEchoes(own awa.Node, nodes []awa.NodeStatus) {
	witnesses, reported := witnessesOf(own, nodes)
	ownLinkBlamed := !m.own.Link.IsZero()
	hasOtherAgents := awa.CountAgents(nodes) > 1
	before := m.verdicts
	m.verdicts = map[uint64]Verdict{}
	m.losses = map[uint64]*awa.Loss{}
	m.echoes = nil
	for i := range nodes {
		n := &nodes[i].Node
		samples := m.sentTo(n.ID)
		isMeasured := samples.Len() >= minSamples && !ownLinkBlamed // otherwise the samples say nothing about the node
		isKnown := isMeasured || reported[n.ID]
		if !isKnown || n.Kind() != awa.KindPing {
			continue
		}
		var paths []Path
		if isMeasured {
			paths = append(paths, Path{Agent: own.Name, In: samples})
			m.addEcho(n.ID, samples)
		}
		if reported[n.ID] || samples.Lost() >= someLost {
			paths = append(paths, pathsTo(n, witnesses)...)
		}
		if len(paths) == 1 && hasOtherAgents { // their paths may soon have enough samples to blame the link
			paths = append(paths, Path{})
		}
		v := Judge(before[n.ID], paths, time.Now(), waitChecks*m.echoInterval())
		m.verdicts[n.ID] = v
		if l := m.publish(v); isMeasured || l.IsLossy() {
			m.losses[n.ID] = l
		}
	}
}

// addEcho adds this agent's samples of a node to its ping answer. The caller holds mu.
func (m *Meter) addEcho(node uint64, samples awa.Samples) {
	if m.echoes == nil {
		m.echoes = &awa.Echoes{}
	}
	switch {
	case samples.Lost() < someLost:
	case len(m.echoes.Lossy) == awa.MaxLossyEchoes:
		m.echoes.More++
	default:
		m.echoes.Lossy = append(m.echoes.Lossy, awa.EchoSamples{Node: node, Samples: samples})
	}
}

// witnessesOf returns the witnesses that answered in a check, and the ids of the nodes that they report.
func witnessesOf(own awa.Node, nodes []awa.NodeStatus) (all []witness, reported map[uint64]bool) {
	reported = map[uint64]bool{}
	for i := range nodes {
		st := &nodes[i]
		if st.Verdict != awa.Online || st.Self == nil || st.Self.Echoes == nil || st.Node.UID == own.UID {
			continue
		}
		all = append(all, witness{agent: st.Node, echoes: st.Self.Echoes})
		for _, e := range st.Self.Echoes.Lossy {
			reported[e.Node] = true
		}
	}
	return all, reported
}

// pathsTo returns the witnesses' paths to a node. A path that a witness measures and doesn't report counts as clean.
func pathsTo(n *awa.Node, witnesses []witness) []Path {
	var clean awa.Samples
	for range awa.MaxSamples {
		clean = clean.Add(false)
	}
	isWatchedByAll := len(n.From()) == 0
	var paths []Path
	for _, w := range witnesses {
		i := slices.IndexFunc(w.echoes.Lossy, func(e awa.EchoSamples) bool { return e.Node == n.ID })
		switch {
		case i >= 0:
			paths = append(paths, Path{Agent: w.agent.Name, In: w.echoes.Lossy[i].Samples})
		case isWatchedByAll && w.echoes.More == 0:
			paths = append(paths, Path{Agent: w.agent.Name, In: clean})
		}
	}
	return paths
}
