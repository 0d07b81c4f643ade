package notify

import (
	"cmp"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// answers has the last ping answer of each other agent on the list, by uid. It is not modified.
type answers map[string]*awa.Self

// after returns the answers after a sweep of the agent with the uid own.
func (old answers) after(nodes []awa.NodeStatus, own string) answers {
	all := answers{}
	for i := range nodes {
		n := &nodes[i]
		self := old[n.Node.UID]
		if hasAnswered(n) {
			self = n.Self
		}
		if self != nil && n.Node.UID != "" && n.Node.UID != own {
			all[n.Node.UID] = self
		}
	}
	return all
}

// hasAnswered reports whether a node's agent has answered this agent itself in a sweep.
func hasAnswered(n *awa.NodeStatus) bool {
	return n.Verdict == awa.Online && n.Self != nil && len(n.ReportedBy) == 0
}

// channelOf returns the channel with an id in a ping answer.
func channelOf(self *awa.Self, id string) (awa.Channel, bool) {
	i := slices.IndexFunc(self.Channels, func(c awa.Channel) bool { return c.ID == id })
	if i < 0 {
		return awa.Channel{}, false
	}
	return self.Channels[i], true
}

// teammate is another agent that can send to a channel, or has not answered yet and so may.
type teammate struct {
	status  *awa.NodeStatus
	self    *awa.Self // its last answer, or nil
	channel awa.Channel
	// ahead is set if it is on duty before this agent, or was when it last answered.
	ahead bool
}

// answered reports whether the teammate's answer is from the latest sweep.
func (m teammate) answered() bool { return hasAnswered(m.status) }

// hasCaughtUp reports whether the teammate had run long enough to have caught up with the others.
func (m teammate) hasCaughtUp() bool { return m.hasRunFor(time.Minute) }

// hasRunFor reports whether the teammate had been running for a time at its last answer.
func (m teammate) hasRunFor(d time.Duration) bool {
	return m.self != nil && time.Duration(m.self.Time-m.self.Started)*time.Second >= d
}

// isReached reports whether any agent reaches the teammate.
func (m teammate) isReached() bool {
	return m.status.Verdict == awa.Online || m.status.Verdict == awa.Unreachable
}

// isRunning reports whether the teammate can repeat and end the alarms that it sent.
func (m teammate) isRunning() bool { return m.isReached() || m.status.Calls }

// misses reports whether the teammate sees a node as not online. known is false if its answer doesn't say.
func (m teammate) misses(n *awa.NodeStatus) (misses, known bool) {
	if n == m.status {
		return false, true
	}
	if !m.answered() || len(m.self.NotOnline()) >= awa.MaxSees {
		return false, false
	}
	return slices.Contains(m.self.NotOnline(), n.Node.ID), true
}

// team is the agents that have a channel, as one of them sees them.
type team struct {
	own   string              // the uid of this agent
	mates map[string]teammate // by uid
	// ahead are the reachable teammates that are on duty before this agent, the first one first.
	ahead []teammate
	// gone are the teammates that no agent reaches.
	gone []teammate
	// inReserve is set if this agent handles only the alarms that it sent. In a long list the voters do the rest,
	// because thousands of agents would report each broken path. An agent that is not on the list leaves it to the others.
	inReserve bool
	// alone is set if no teammate has answered this process after running for a while, so that none could say what the
	// others have sent.
	alone bool
	// isUnheard is set if this agent is outbound-only, so that no teammate can fetch its ledger.
	isUnheard bool
	// releasedLeader is set if the leader is of a released version and notifies without sharing what it has sent.
	releasedLeader bool
}

// onDuty reports whether this agent is the first to send.
func (t team) onDuty() bool { return len(t.ahead) == 0 && !t.inReserve }

// rank orders the agents for duty: the leader, then by id. Each agent's own word says whether it leads, so all agree.
type rank struct {
	leads bool
	id    uint64
}

func (a rank) compare(b rank) int {
	switch {
	case a.leads == b.leads:
		return cmp.Compare(a.id, b.id)
	case a.leads:
		return -1
	}
	return 1
}

func (m teammate) rank() rank {
	leads := m.self != nil && m.self.Leader == m.self.UID
	return rank{leads: leads, id: m.status.Node.ID}
}

// newTeam returns the team of a channel, for the agent with the uid own.
func newTeam(v *view, known answers, own, channel string) team {
	t := team{own: own, mates: map[string]teammate{}, alone: true}
	me := v.Node(v.Agent)
	listed := me != nil && me.Node.UID == own
	t.isUnheard = listed && me.Node.IsOutboundOnly()
	isRegular := func(name string) bool { return !v.longList || slices.Contains(v.Voters, name) }
	for i := range v.Nodes {
		n := &v.Nodes[i]
		m := teammate{status: n, self: known[n.Node.UID]}
		if n.Node.UID == "" || n.Node.UID == own || n.Node.IsOutboundOnly() { // its ledger can't be fetched
			continue
		}
		if m.self != nil {
			var has bool
			m.channel, has = channelOf(m.self, channel)
			if m.answered() && m.rank().leads && m.self.Notifies && m.self.Channels == nil {
				t.releasedLeader = true
			}
			if !has || m.channel.State == awa.ChannelUnusable {
				continue
			}
			regular := isRegular(n.Node.Name)
			switch {
			case !listed, regular && !isRegular(v.Agent):
				m.ahead = true
				t.inReserve = t.inReserve || m.isReached()
			case t.isUnheard:
				m.ahead = true
			case regular == isRegular(v.Agent):
				m.ahead = m.rank().compare(rank{leads: v.Leader == v.Agent, id: me.Node.ID}) < 0
			}
		}
		t.add(m)
	}
	slices.SortFunc(t.ahead, func(a, b teammate) int { return a.rank().compare(b.rank()) })
	return t
}

func (t *team) add(m teammate) {
	t.mates[m.status.Node.UID] = m
	t.alone = t.alone && !m.hasCaughtUp()
	switch {
	case !m.isReached():
		t.gone = append(t.gone, m)
	case m.ahead:
		t.ahead = append(t.ahead, m)
	}
}

// hasRunningSender reports whether another agent, which is running, sent a record.
func (t team) hasRunningSender(r record) bool {
	m, ok := t.mates[r.By]
	return ok && m.isRunning()
}

// leftWhileSending reports whether the sender of a record has gone away during another attempt.
func (t team) leftWhileSending(r record) bool {
	m, ok := t.mates[r.By]
	return ok && !m.isRunning() && m.channel.State == awa.ChannelSending
}

// mayHaveSent reports whether a teammate may have sent a message after a record and before a time, of which this agent has
// not learned. No agent ends the alarm about itself while another one runs.
func (t team) mayHaveSent(r record, until time.Time) bool {
	return slices.ContainsFunc(t.gone, func(m teammate) bool {
		left := m.status.Since
		return m.status.Node.Name != r.Node && left.Before(until) && (t.alone || left.After(r.learnedAt))
	})
}

// lostSender reports whether an agent that was on duty before this one, other than the named node, went away in a
// period. Its last message may be unknown.
func (t team) lostSender(from, to time.Time, except string) bool {
	return slices.ContainsFunc(t.gone, func(m teammate) bool {
		left := m.status.Since
		return m.ahead && m.status.Node.Name != except && !left.Before(from) && !left.After(to)
	})
}
