package watch

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"are-we-alive/pkg/awa"
)

const (
	// agentsAsked is how many other agents are asked for a second opinion.
	agentsAsked = 3
	// maxAsked is how many a sweep asks in all, if the failed nodes have different witnesses.
	maxAsked = 16
)

// peer is an agent that can give second opinions: it has just answered, and has our history.
type peer struct {
	node awa.Node
	self *awa.Self
}

// request asks one agent about some nodes.
type request struct {
	agent awa.Node
	ids   []uint64
}

// peers returns the agents that can be asked. Those that miss the fewest of the failed nodes come first, and ties are
// random.
func (s *sweep) peers() []peer {
	var all []peer
	misses := map[uint64]int{}
	for _, st := range s.everyone() {
		if sameHistory(&st, &s.ours) && st.Self.UID != s.ours.UID {
			all = append(all, peer{st.Node, st.Self})
			misses[st.Node.ID] = s.countFailed(st.Self.NotOnline())
		}
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	slices.SortStableFunc(all, func(a, b peer) int { return cmp.Compare(misses[a.node.ID], misses[b.node.ID]) })
	return all
}

// countFailed returns how many of the nodes with the given ids are in this sweep and not online.
func (s *sweep) countFailed(ids []uint64) (failed int) {
	for _, id := range ids {
		if i, ok := s.index(id); ok && s.statuses[i].Verdict != awa.Online {
			failed++
		}
	}
	return failed
}

// requests decides whom to ask about failed nodes: the first peers that can probe each, and its witness. So a node is
// offline only if the agents that last reached it don't any more.
func (s *sweep) requests(nodes []int, peers []peer) []request {
	var all []request
	add := func(p peer, id uint64) {
		r := slices.IndexFunc(all, func(r request) bool { return r.agent.ID == p.node.ID })
		switch {
		case r >= 0:
			all[r].ids = append(all[r].ids, id)
		case len(all) < maxAsked:
			all = append(all, request{p.node, []uint64{id}})
		}
	}
	able := map[awa.NodeKind][]peer{}
	for _, i := range nodes {
		n, kind := s.nodes[i], s.agentless[i]
		if _, known := able[kind]; !known {
			able[kind] = slices.DeleteFunc(slices.Clone(peers), func(p peer) bool { return !s.canJudge(p.self, kind) })
		}
		for _, p := range able[kind][:min(agentsAsked, len(able[kind]))] {
			add(p, n.ID)
		}
		if witness := s.witnessOf(n, able[kind]); witness >= agentsAsked {
			add(able[kind][witness], n.ID)
		}
	}
	return all
}

// witnessOf returns the index of the peer that most likely reaches n: one that did when it was last asked, or else one
// that doesn't miss n. It returns -1 if there is none.
func (s *sweep) witnessOf(n awa.Node, peers []peer) int {
	missesIt := func(p peer) bool {
		_, found := slices.BinarySearch(p.self.NotOnline(), n.ID)
		return found
	}
	seenBy := s.w.lastSeenBy(n)
	if len(seenBy) > 0 {
		i := slices.IndexFunc(peers, func(p peer) bool { return slices.Contains(seenBy, p.node.Name) && !missesIt(p) })
		if i >= 0 {
			return i
		}
	}
	return slices.IndexFunc(peers, func(p peer) bool { return !missesIt(p) })
}

// lastSeenBy returns the agents that reached n when this agent last asked.
func (w *Watcher) lastSeenBy(n awa.Node) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if g := w.sightingOf(n); g != nil {
		return g.opinion.seenBy
	}
	return nil
}
