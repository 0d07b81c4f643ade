package notify

import (
	"fmt"
	"time"

	"are-we-alive/pkg/awa"
)

// This part of the world simulates what agents report of their crashes and their packet loss.

// loss is the packet loss of a server.
type loss struct {
	// measured is set if the server reports a figure, once its agent has run for unmeasuredFor.
	measured bool
	link     bool
	from     *server // the other end of its lossy path, or nil
}

// unmeasuredFor is how long a new agent has no figure, and unblamedFor how long it blames nothing.
const (
	unmeasuredFor = 2 * time.Minute
	unblamedFor   = 3 * time.Minute
)

// enableHealth lets all agents report their crashes and their loss. Call it before begin.
func (w *world) enableHealth() {
	for _, s := range w.agents() {
		s.notesCrashes = true
		s.loss.measured = true
	}
}

// noteStart finds out whether the server has crashed. The caller holds world.mu.
func (s *server) noteStart() {
	if s.notesCrashes && !s.ranAt.IsZero() && s.ranIn != s.boots {
		s.lastCrash = &awa.Crash{At: s.ranAt.Unix(), Back: time.Now().Unix(), Boot: fmt.Sprint("boot", s.boots)}
	}
	s.ranAt = time.Now()
	s.ranIn = s.boots
}

// noteRunning does what running agents do all the time. The caller holds w.mu.
func (w *world) noteRunning() {
	for _, s := range w.servers {
		if !s.hasAgent || !s.works() {
			continue
		}
		s.ranAt = time.Now()
		if s.lastCrash.Warns(time.Now()) && s.node.InMaintenance(time.Now()) {
			s.dismissCrash()
		}
	}
}

// dismissCrash ends the warning about the server's crash, if it has one. The caller holds world.mu.
func (s *server) dismissCrash() {
	if s.lastCrash != nil {
		s.lastCrash = new(*s.lastCrash)
		s.lastCrash.Dismissed = true
	}
}

func (w *world) dismissCrashes() {
	w.change("all crashes are dismissed", func() {
		for _, s := range w.servers {
			s.dismissCrash()
		}
	})
}

// setLoss sets whether the link of a server loses packets, and from which server its path does.
func (w *world) setLoss(s *server, link bool, from *server) {
	what := fmt.Sprintf("the link of %s loses packets: %v", s.node.Name, link)
	if from != nil {
		what += ", and its path from " + from.node.Name + " does"
	}
	w.change(what, func() {
		s.loss.link = link
		s.loss.from = from
	})
}

// withLoss adds the loss to the result of a sweep. The caller holds w.mu.
func (w *world) withLoss(nodes []awa.NodeStatus) []awa.NodeStatus {
	for i, n := range nodes {
		if n.Verdict == awa.Online && n.Self != nil {
			nodes[i].Loss = w.servers[n.Node.ID-1].reportedLoss()
		}
	}
	return nodes
}

// reportedLoss returns the loss in a server's answer. Its percentage keeps changing. The caller holds world.mu.
func (s *server) reportedLoss() *awa.Loss {
	age := time.Since(s.agent.started)
	if !s.loss.measured || age < unmeasuredFor {
		return nil
	}
	percent := float64(15 + time.Now().Unix()%7)
	switch {
	case age < unblamedFor:
		return &awa.Loss{}
	case s.loss.link:
		return &awa.Loss{Percent: percent, Link: &awa.LossyLink{SeenBy: 3, Of: 3}}
	case s.loss.from != nil:
		return &awa.Loss{Percent: percent / 3, Paths: []awa.LossyPath{{From: s.loss.from.node.Name, Percent: percent}}}
	}
	return &awa.Loss{}
}
