package watch

import (
	"cmp"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

const (
	// shareSweeps is how many sweeps of a share there are in Config.Watch.
	shareSweeps = 2
	// extraPings is how many nodes a sweep of a share pings at most that were away, or that others
	// miss. Where they make it more than 50 pings a second, the next sweep comes later.
	extraPings = 40
	// ownLasts is how long this agent trusts its own ping of a node more than what others say.
	ownLasts = 10 * time.Second
)

// What it takes to believe other agents, of a node that this one did not ping.
const (
	// believed is how many must say the same: one alone may be wrong, or lie.
	believed = 2
	// voices is how many must have answered that nobody who was asked misses a node.
	voices = 20
	// proofs is how many nodes that others miss must have been silent to this agent too, for
	// each one that answered it, and at least.
	proofs = 10
)

// isShare reports whether the sweep leaves nodes to other agents.
func (s *sweep) isShare() bool { return s.of.share && s.agents() > awa.WatchAllMost }

// index returns which node has an id.
func (s *sweep) index(id uint64) (i int, ok bool) { return indexOf(s.nodes, id) }

func indexOf(nodes []awa.Node, id uint64) (i int, ok bool) {
	return slices.BinarySearchFunc(nodes, id, func(n awa.Node, id uint64) int { return cmp.Compare(n.ID, id) })
}

// runShare pings this agent's share of a long list, and what it has reason to look at itself:
// nodes that were away, and those that another agent does not see or finds a health code at. In
// place of those of its share that were away it pings others, for what they have to say.
func (s *sweep) runShare(p *pulse) {
	always := map[string]bool{s.ours.UID: true}
	if s.w.cfg.Always != nil {
		for _, uid := range s.w.cfg.Always() {
			always[uid] = true
		}
	}
	s.of.views = s.w.lastViews(s.nodes, s.ours.State)
	share := awa.WatchShareOf(s.ours.UID, s.agents())
	for i, n := range s.nodes {
		s.of.views[i].mine = share.Has(n.ID) || n.UID != "" && always[n.UID]
		if s.ports[i] != nil {
			s.of.views[i].mine = s.out[i].Verdict == ""
		}
	}
	// Those that were away come later, so that they keep no news of others waiting.
	first := s.indices(func(i int) bool { return s.of.views[i].mine && !s.of.views[i].away })
	away := s.indices(func(i int) bool { return s.of.views[i].mine && s.of.views[i].away })
	s.ping(append(first, s.substitutes(len(away))...))
	heard := s.reports()
	s.excuseSelf()
	if p.lateness() < s.w.tooLate() && s.shortage() == nil && s.ctx.Err() == nil { // otherwise this agent may be the cause
		s.w.publish(s.missing(), s.hears(heard)) // at once: what follows takes longer than a ping
	}
	s.ping(s.extra(heard))
	s.spareOthers(s.reports())
}

// spareOthers makes the sweep ask for no second opinions of nodes that enough others miss already, where
// there are many such nodes.
func (s *sweep) spareOthers(heard reports) {
	known := s.of.knownOpinion
	if known == nil || !s.bearsOut(heard) {
		return
	}
	s.of.knownOpinion = func(n awa.Node) (opinion, bool) {
		if i, ok := s.index(n.ID); ok && heard.of[i].proven() {
			return opinion{asked: min(heard.of[i].witnesses(), awa.MaxSeenBy), at: time.Now()}, true
		}
		return known(n)
	}
}

// view is what this agent knew of a node before a sweep.
type view struct {
	id     uint64
	mine   bool // it belongs to this agent's share
	known  bool
	new    bool // it is not known, and came to the list after Watcher.sharedFrom
	away   bool
	own    time.Time // when this agent's own last ping of it began
	lately bool      // that, or a word of others that it is away, was not long ago: see ownLasts
}

// lastViews returns a view of each node. state is that of the list.
func (w *Watcher) lastViews(nodes []awa.Node, state uint64) []view {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sharedFrom = cmp.Or(w.sharedFrom, state)
	all := make([]view, len(nodes))
	for i, n := range nodes {
		all[i] = w.viewOf(n)
	}
	return all
}

// viewOf returns what is known of a node. The caller holds w.mu.
func (w *Watcher) viewOf(n awa.Node) view {
	g := w.sightings[n.ID]
	if g == nil || g.uid != n.UID || g.verdict == "" {
		return view{id: n.ID, new: n.Changed > w.sharedFrom}
	}
	v := view{id: n.ID, known: true, away: g.verdict != awa.Online, own: g.own}
	v.lately = time.Since(g.own) < ownLasts || v.away && time.Since(g.until) < ownLasts
	return v
}

// substitutes returns up to n agents outside the share, chosen at random.
func (s *sweep) substitutes(n int) []int {
	others := s.indices(func(i int) bool { return !s.of.views[i].mine && !s.of.views[i].away && s.nodes[i].UID != "" })
	n = min(n, len(others))
	for i := range n {
		j := i + rand.IntN(len(others)-i)
		others[i], others[j] = others[j], others[i]
	}
	return others[:n]
}

// report is how many of the agents that answered a sweep say what of a node: that they miss it
// themselves, that others told them so, and that it has a health code.
type report struct{ misses, hears, ails int }

// witnesses is how many say in the same way that the node is away, missed reports whether anybody does,
// and proven whether enough do to be believed.
func (r report) witnesses() int { return max(r.misses, r.hears) }
func (r report) missed() bool   { return r.witnesses() > 0 }
func (r report) proven() bool   { return r.witnesses() >= believed }

// reports are what all of them say.
type reports struct {
	of     []report // by node
	agents int      // how many said anything
}

// reports returns what the agents that answered say. Each has one voice, however often it is
// listed, or repeats itself.
func (s *sweep) reports() reports {
	all := reports{of: make([]report, len(s.nodes))}
	counted := map[string]bool{s.ours.UID: true}
	for p := range s.out {
		st := &s.out[p]
		if !sameHistory(st, &s.ours) || st.Self.Sees == nil || counted[st.Self.UID] {
			continue
		}
		counted[st.Self.UID] = true
		all.agents++
		s.each(slices.Values(st.Self.Sees), func(i int) { all.of[i].misses++ })
		s.each(st.Self.Hears.All(), func(i int) { all.of[i].hears++ })
		s.each(slices.Values(st.Self.Ailing), func(i int) { all.of[i].ails++ })
	}
	return all
}

// each calls f for the nodes of some ids, as long as those ascend.
func (s *sweep) each(ids iter.Seq[uint64], f func(i int)) {
	i := 0
	for id := range ids {
		for i < len(s.of.views) && s.of.views[i].id < id {
			i++
		}
		if i < len(s.of.views) && s.of.views[i].id == id {
			f(i)
			i++
		}
	}
}

// hears returns the nodes that enough agents miss themselves, when there are more of them than
// this agent can ping. Fewer are found sooner when each agent pings them.
func (s *sweep) hears(heard reports) awa.IDSet {
	var ids []uint64
	for i, r := range heard.of {
		if r.misses >= believed {
			ids = append(ids, s.nodes[i].ID)
		}
	}
	if len(ids) <= extraPings {
		return nil
	}
	return awa.NewIDSet(slices.Values(ids))
}

// The reasons to ping a node besides those of the share, the best first.
const (
	missedByMany = iota
	missedByOne
	unheard   // nobody has told anything of it
	shareAway // it was away, or has a health code, and belongs to the share
	otherAway // likewise, and does not
	reasons   // the number of reasons
)

// extra returns the nodes that this agent pings besides, at most extraPings: by their reason, and of
// one reason those first that it has not pinged for the longest time. Those that were away have a quarter
// of the pings at least. When more nodes are missed by many than it can ping, it pings only enough of them to
// bear the others out (told), and then those that too few miss to be believed.
func (s *sweep) extra(heard reports) []int {
	var nodes [reasons][]int
	for i, v := range s.of.views {
		because := func(reason int) { nodes[reason] = append(nodes[reason], i) }
		switch r := heard.of[i]; {
		case !s.pings[i].IsZero():
		case v.away && v.mine:
			because(shareAway)
		case v.away || r.ails > 0:
			because(otherAway)
		case r.proven():
			because(missedByMany)
		case r.missed():
			because(missedByOne)
		case heard.agents < voices, v.new:
			because(unheard)
		}
	}
	for _, of := range nodes {
		rand.Shuffle(len(of), func(i, j int) { of[i], of[j] = of[j], of[i] })
		slices.SortStableFunc(of, func(i, j int) int { return s.of.views[i].own.Compare(s.of.views[j].own) })
	}
	many, later := nodes[missedByMany], []int(nil)
	if len(many) > extraPings { // others are believed of those, see told
		many, later = many[:2*proofs], many[2*proofs:]
	}
	news := slices.Concat(many, nodes[missedByOne], nodes[unheard], later)
	away := slices.Concat(nodes[shareAway], nodes[otherAway])
	news = news[:min(len(news), max(extraPings*3/4, extraPings-len(away)))]
	return slices.Concat(news, away[:min(len(away), extraPings-len(news))])
}

// tell fills in how the nodes are that this agent did not ping.
func (s *sweep) tell() {
	heard := s.reports()
	borneOut := s.bearsOut(heard)
	now := s.w.cfg.Clock()
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	for i := range s.out {
		if !s.pings[i].IsZero() || s.out[i].Verdict == awa.Online { // or it rests
			continue
		}
		// Not the view from before this sweep: one for a caller may have pinged the node meanwhile.
		v := s.w.viewOf(s.nodes[i])
		st, r := &s.out[i], heard.of[i]
		switch verdict := s.told(v, r, heard.agents, borneOut); {
		case verdict != "" && s.ports[i] == nil:
			*st, s.pings[i] = awa.NodeStatus{Verdict: verdict, Since: now, Told: cmp.Or(r.witnesses(), heard.agents)}, s.began
		case v.known:
			if g := s.w.sightings[v.id]; g != nil { // otherwise it has left the list meanwhile
				if v.away && r.missed() {
					g.until = now
				}
				*st = g.last()
			}
		}
		st.Node = s.nodes[i]
		if g := s.w.sightings[v.id]; r.ails > 0 && st.Verdict == awa.Online && g != nil && g.self != nil {
			st.Ails, st.Checks = g.self.Health, g.self.Checks
		}
	}
}

// told returns what the agents that answered say of a node, "" where that changes nothing. One that
// none of them misses is online. One that several miss is offline, where this agent can't ping all of
// those, as long as those that it did ping bear the others out.
func (s *sweep) told(v view, r report, agents int, borneOut bool) awa.Verdict {
	switch {
	case !v.away && !v.lately && r.proven() && borneOut:
		return awa.Offline
	case v.away && v.lately, r.missed(), agents < voices, v.new:
		return ""
	}
	return awa.Online
}

// bearsOut reports whether the nodes that others miss are silent to this agent too, as far as it has
// just pinged them. Where a network is cut between others alone, they are not.
func (s *sweep) bearsOut(heard reports) bool {
	silent, answered := 0, 0
	for i, r := range heard.of {
		switch {
		case s.pings[i].IsZero() || !r.proven():
		case s.out[i].Verdict == awa.Online:
			answered++
		default:
			silent++
		}
	}
	return silent >= proofs*(1+answered)
}

// known are the nodes of which anything is known.
func (s *sweep) known() []awa.NodeStatus {
	unknown := func(st awa.NodeStatus) bool { return st.Verdict == "" }
	if !s.isShare() || !slices.ContainsFunc(s.out, unknown) {
		return s.out
	}
	// Not in place: what stands beside it has the same indices.
	return slices.DeleteFunc(slices.Clone(s.out), unknown)
}

// pinged is how many agents this one pinged itself.
func (s *sweep) pinged() int {
	return len(s.indices(func(i int) bool { return s.out[i].Told == 0 && !s.pings[i].IsZero() && s.ports[i] == nil }))
}
