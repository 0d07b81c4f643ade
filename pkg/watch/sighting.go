package watch

import (
	"maps"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// sighting is what is remembered of a node. Its times hold the monotonic
// clock too, so spans between them don't follow the wall clock's jumps.
type sighting struct {
	uid     string
	verdict awa.Verdict
	since   time.Time // the first time that it was seen so, or its agent's start; maybe before a restart
	held    time.Time // the same, but not before this start; zero when not seen since
	until   time.Time // the last time
	ping    time.Time // when the ping behind until began
	own     time.Time // when this agent's own last ping of it began; zero without one
	missed  time.Time // when the first ping began that it has not answered; zero while it answers, and before this start
	told    int       // how many others told what until was; 0 of an own ping
	stage   awa.Stage // where the last ping failed, and why
	text    string
	online  time.Time     // the last time that it was online, because this start
	self    *awa.Self     // its last answer as itself, to an own ping; nil without one
	rtt     time.Duration // of that
	opinion opinion       // of others, the last time that it was away

	instance, boot string       // of its last answer, maybe before a restart
	goodbye        *awa.Goodbye // what that instance said when it was stopped
	withheld       *awa.Event   // that it is away, while its agent may be restarting
	flaps          flaps
	kept           kept // what Memory has
}

// kept is what of a sighting makes it worth writing again.
type kept struct {
	since    time.Time
	instance string
	goodbye  *awa.Goodbye
	withheld bool
}

func (g *sighting) keeps() kept { return kept{g.since, g.instance, g.goodbye, g.withheld != nil} }

// last is the status of the node when it was last looked at.
func (g *sighting) last() awa.NodeStatus {
	st := awa.NodeStatus{Verdict: g.verdict, Stage: g.stage, Error: g.text, Since: g.since, Told: g.told,
		Asked: g.opinion.asked, SeenBy: g.opinion.seenBy}
	g.complete(&st)
	return st
}

// Seen is how long a node has been continuously online or away.
type Seen struct {
	Online bool
	// Elsewhere is set when it answers others, and not this agent.
	Elsewhere bool
	// For is the time between the first and the last sweep that saw it so. It
	// is 0 after the first one, and doesn't grow while nobody looks.
	For time.Duration
	// RTT is the time of its last answer, from the request; 0 without one.
	RTT time.Duration
}

// Seen returns what sweeps saw of a node that has a uid, or needs no agent. ok is false when no sweep has pinged
// it yet.
func (w *Watcher) Seen(n awa.Node) (seen Seen, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.sightings[n.ID]
	if g == nil || g.uid != n.UID || g.uid == "" && n.TCP() == nil || g.held.IsZero() {
		return Seen{}, false
	}
	seen = Seen{Online: g.verdict == awa.Online, Elsewhere: g.verdict == awa.Unreachable, For: g.until.Sub(g.held), RTT: g.rtt}
	return seen, true
}

// knownOpinion returns what others said of a node that was away, when that was not
// long ago. Background sweeps then don't ask again.
func (w *Watcher) knownOpinion(n awa.Node) (opinion, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.sightings[n.ID]
	if g == nil || g.uid != n.UID || g.opinion.asked == 0 || time.Since(g.opinion.at) > opinionLasts {
		return opinion{}, false
	}
	if len(g.opinion.seenBy) > 0 && g.opinion.at.Sub(g.missed) < justDied {
		return opinion{}, false
	}
	return g.opinion, true
}

// note remembers what a sweep saw, completes it with what was seen before, forgets the nodes
// that are gone from the list, and reports what changed.
func (w *Watcher) note(s *sweep) {
	var changes []change
	w.mu.Lock()
	for i := range s.out {
		st := &s.out[i]
		if st.Since.IsZero() || s.pings[i].IsZero() { // nothing was learned
			continue
		}
		g := w.sightings[st.Node.ID]
		if g == nil || g.uid != st.Node.UID {
			g = &sighting{uid: st.Node.UID}
			w.sightings[st.Node.ID] = g
		}
		changes = append(changes, g.update(st, s.pings[i], s.opinions[i])...)
		if g.keeps() != g.kept {
			w.keep(st.Node.ID, g)
		}
	}
	if s.of.names == nil && len(w.sightings) > len(s.nodes) {
		maps.DeleteFunc(w.sightings, func(id uint64, g *sighting) bool {
			_, listed := s.index(id)
			gone := !listed && g.ping.Before(s.began) // otherwise it is on a newer list
			if gone {
				w.markUnsaved(id)
			}
			return gone
		})
	}
	w.mu.Unlock()
	w.report(changes)
}

// keep queues what is remembered of a node for Memory. The caller holds w.mu.
func (w *Watcher) keep(id uint64, g *sighting) {
	g.kept = g.keeps()
	w.markUnsaved(id)
}

// saved returns the part of a node's sighting that survives a restart.
func (g *sighting) saved(id uint64) awa.Sighting {
	s := awa.Sighting{ID: id, UID: g.uid, Verdict: g.verdict, Since: g.since, Instance: g.instance, Boot: g.boot,
		Goodbye: g.goodbye}
	if e := g.withheld; e != nil { // what nobody was told of yet is to be found again after a restart
		s.Verdict, s.Since = e.Before, e.At.Add(-time.Duration(e.Lasted))
	}
	return s
}

// Goodbye records that the agent with a uid is being stopped. It ignores an agent that is
// not on the list or has not been pinged yet.
func (w *Watcher) Goodbye(uid, instance string, why awa.StopReason) {
	at := w.cfg.Clock()
	nodes := w.cfg.Nodes()
	i := slices.IndexFunc(nodes, func(n awa.Node) bool { return n.UID == uid && uid != "" })
	if i < 0 {
		return
	}
	n := nodes[i]
	w.mu.Lock()
	g := w.sightings[n.ID]
	if g == nil || g.uid != uid || g.goodbye != nil && (g.goodbye.Instance == instance || g.verdict != awa.Online) {
		w.mu.Unlock() // it was never pinged, or has said so already
		return
	}
	g.goodbye = &awa.Goodbye{At: at, Reason: why, Instance: instance}
	w.keep(n.ID, g)
	w.mu.Unlock()
	w.report([]change{{status: &awa.NodeStatus{Node: n}, event: awa.Event{
		At: at, Kind: awa.EventStopped, NodeID: n.ID, Node: n.Name, Why: why.String(),
	}}})
}
