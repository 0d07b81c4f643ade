package notify

import (
	"cmp"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// Outbound-only agents don't learn what the others of their kind have sent. If all of them have a channel, each would
// report a dead head office. So they take turns by id, and the spare ones speak only for themselves.
//
// While a contact answers, it says which of them run and reach the service, so the first is enough. Without a contact, three
// send at once. Their route may have led through the head office, so the others follow one by one, far apart.

const (
	// loneSenders is how many outbound-only agents send at once if they have no contact.
	loneSenders = 3
	// spareEvery is the time after which one more of them does.
	spareEvery = 15 * time.Minute
)

// branches is what an outbound-only agent knows of its kind.
type branches struct {
	hasContact bool
	// able are those that could speak for all when a contact last answered, by id.
	able []*awa.NodeStatus
}

// next returns the branches after the sweep of v.
func (b branches) next(v *view) branches {
	if own := v.Node(v.Agent); own == nil || !own.Node.IsOutboundOnly() {
		return branches{}
	}
	b.hasContact = false
	officeSites := map[string]bool{}
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Node.AcceptsCalls() {
			b.hasContact = b.hasContact || hasAnswered(n)
			officeSites[awa.SiteOf(&n.Node)] = true
		}
	}
	if !b.hasContact {
		return b
	}
	b.able = nil
	for i := range v.Nodes {
		n := &v.Nodes[i]
		site := awa.SiteOf(&n.Node)
		diesWithOffice := site != "" && officeSites[site]
		mayStayQuiet := n.Node.Ephemeral != "" || n.Node.InMaintenance(v.Now)
		if isRunningBranch(n) && !diesWithOffice && !mayStayQuiet {
			b.able = append(b.able, n)
		}
	}
	slices.SortFunc(b.able, func(a, b *awa.NodeStatus) int { return cmp.Compare(a.Node.ID, b.Node.ID) })
	return b
}

// spareTurn returns 0 if the agent with the uid own speaks for all on a channel, and otherwise its turn as a spare one.
func (b branches) spareTurn(own, channel string) int {
	before := 0
	for _, n := range b.able {
		if !reachesFromBranch(n, channel) {
			continue
		}
		if n.Node.UID == own {
			break
		}
		before++
	}
	if b.hasContact {
		return before
	}
	return max(0, before-loneSenders+1)
}

// isRunningBranch reports whether a node is an outbound-only agent whose last report is known, also through a contact.
func isRunningBranch(n *awa.NodeStatus) bool {
	return n.Node.IsOutboundOnly() && n.Verdict == awa.Online && n.Self != nil
}

// reachesFromBranch reports whether a node is an outbound-only agent that runs, and reaches a channel's service.
func reachesFromBranch(n *awa.NodeStatus, channel string) bool {
	if !isRunningBranch(n) {
		return false
	}
	c, has := channelOf(n.Self, channel)
	return has && !c.NoWay
}

// leavesToOthers reports whether this agent raises no new alarm about a change.
func (s situation) leavesToOthers(c change) bool {
	v := s.view
	if s.team.sendsOnlyOwnAlarms || s.team.spareTurn == 0 {
		return s.team.sendsOnlyOwnAlarms
	}
	n := v.Node(c.Name)
	isOwnDevice := n != nil && n.Node.From() != nil && v.Node(v.Agent).Node.HasLabels(n.Node.From())
	isOwnAffair := (c.Name == v.Agent || isOwnDevice) && c.finding.CutOff == ""
	hasWaited := c.state.isProblem() && c.problemStreak.lasted(v) >= time.Duration(s.team.spareTurn)*spareEvery
	return !isOwnAffair && (v.branches.hasContact || !hasWaited)
}
