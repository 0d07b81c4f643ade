package notify

import (
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// Outbound-only agents don't learn what the others of their kind have sent. If all of them have a channel, each would
// report a dead head office. So a few of them speak for all, and the rest, the spare ones, only for themselves.

// branchSenders is how many outbound-only agents raise alarms about other nodes on a shared channel.
const branchSenders = 3

// isSpareBranchAfter reports whether enough other outbound-only agents come before this one. Only a contact can say which of
// them run, so without one the choice of the previous view stays.
func (v *view) isSpareBranchAfter(before *view) bool {
	own := v.Node(v.Agent)
	if own == nil || !own.Node.IsOutboundOnly() {
		return false
	}
	hasContact := false
	officeSites := map[string]bool{}
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Node.AcceptsCalls() {
			hasContact = hasContact || hasAnswered(n)
			officeSites[diagnosis.SiteOf(&n.Node)] = true
		}
	}
	if !hasContact {
		return before.isSpareBranch
	}
	var able []uint64
	for i := range v.Nodes {
		n := &v.Nodes[i]
		site := diagnosis.SiteOf(&n.Node)
		diesWithOffice := site != "" && officeSites[site]
		mayStayQuiet := n.Node.Ephemeral != "" || n.Node.InMaintenance(v.Now)
		if servesSharedChannels(n) && !diesWithOffice && !mayStayQuiet {
			able = append(able, n.Node.ID)
		}
	}
	slices.Sort(able)
	return len(able) >= branchSenders && !slices.Contains(able[:branchSenders], own.Node.ID)
}

// servesSharedChannels reports whether a node is an outbound-only agent that runs, and can send to all shared channels. It
// needs no Self.Channels, which only that agent's contacts see.
func servesSharedChannels(n *awa.NodeStatus) bool {
	runs := n.Node.IsOutboundOnly() && n.Verdict == awa.Online && n.Self != nil
	return runs && n.Self.SharedEdits != "" && n.Self.Notifies
}

// hasWayFromBranch reports whether a node is an outbound-only agent that runs, and has a way to a channel's service.
func hasWayFromBranch(n *awa.NodeStatus, channel string, isShared bool) bool {
	if !n.Node.IsOutboundOnly() || !hasAnswered(n) {
		return isShared && servesSharedChannels(n)
	}
	c, has := channelOf(n.Self, channel)
	return has && !c.NoWay
}

// leavesToOthers reports whether this agent raises no new alarm about a change.
func (s situation) leavesToOthers(c change) bool {
	if !s.team.isSpareBranch {
		return s.team.sendsOnlyOwnAlarms
	}
	n := s.view.Node(c.Name)
	isOwnDevice := n != nil && n.Node.From() != nil && s.view.Node(s.view.Agent).Node.HasLabels(n.Node.From())
	isOwnAffair := c.Name == s.view.Agent || isOwnDevice
	return s.team.sendsOnlyOwnAlarms || !isOwnAffair || c.finding.CutOff != ""
}
