package web

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"are-we-alive/agent/web/page"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/words"
)

// clusterFacts returns the section "This cluster". begins is when the agent's record begins.
func (s *snapshot) clusterFacts(begins time.Time) []page.Fact {
	all := []page.Fact{
		{Name: "Nodes", Value: s.nodeKinds()},
		{Name: "Local checks", Value: s.checkCounts()},
		{Name: "Notifications", Value: s.notifications()},
	}
	versions := s.result.Versions()
	for _, v := range versions[:min(maxFactLines, len(versions))] {
		where := v.Nodes
		if len(versions) == 1 {
			where = s.everyAgent()
		}
		all = append(all, page.Fact{Name: "Version", Value: v.Name + " on " + where})
	}
	if age := s.now.Sub(begins); age >= page.Day {
		days := words.Count(int(age/page.Day), "day")
		all = append(all, page.Fact{Name: "History", Value: days + ", as seen by " + s.status.Agent})
	}
	for _, line := range s.differingViews() {
		all = append(all, page.Fact{Name: "Views differ", Value: line})
	}
	return slices.DeleteFunc(all, func(f page.Fact) bool { return f.Value == "" })
}

// maxFactLines limits the facts with the same name.
const maxFactLines = 10

// differingViews describes the agents that reach other nodes than the rest.
func (s *snapshot) differingViews() []string {
	if !s.result.Differs() {
		return nil
	}
	var mesh strings.Builder // which never fails
	report.Mesh(&mesh, s.result, report.Options{})
	lines := strings.Split(strings.TrimSpace(mesh.String()), "\n")[1:] // without the heading
	if len(lines) > maxFactLines {
		lines = append(lines[:maxFactLines], words.More(len(lines)-maxFactLines))
	}
	return lines
}

func (s *snapshot) nodeKinds() string {
	agentless := s.countNodes(func(n *awa.NodeStatus) bool { return n.Node.UID == "" })
	text := fmt.Sprintf("%d with an agent", len(s.status.Nodes)-agentless)
	if agentless > 0 {
		text += fmt.Sprintf(", %d without", agentless)
	}
	return text
}

func (s *snapshot) countNodes(counts func(*awa.NodeStatus) bool) (count int) {
	for i := range s.status.Nodes {
		if counts(&s.status.Nodes[i]) {
			count++
		}
	}
	return count
}

// hasAnswered reports whether a node's agent described itself in the sweep.
func hasAnswered(n *awa.NodeStatus) bool { return n.Verdict == awa.Online && n.Self != nil }

// isSampled reports whether the sweep has online agents that it didn't ask itself, as in a large cluster.
func (s *snapshot) isSampled() bool {
	isHearsay := func(n *awa.NodeStatus) bool { return n.Verdict == awa.Online && n.Node.UID != "" && n.Self == nil }
	return s.countNodes(isHearsay) > 0
}

// everyAgent names the agents that the facts are about.
func (s *snapshot) everyAgent() string {
	if s.isSampled() {
		return "every agent that " + s.status.Agent + " asked"
	}
	return "every online agent"
}

// checkCounts counts the local checks by state: "1 critical, 30 OK".
func (s *snapshot) checkCounts() string {
	counts := map[awa.CheckState]int{}
	const silenced = "silenced"
	for _, n := range s.status.Nodes {
		for _, c := range n.Checks {
			if slices.ContainsFunc(s.silenced[n.Node.Name], func(f diagnosis.Finding) bool { return f.Code == c.Code() }) {
				c.State = silenced
			}
			counts[c.State]++
		}
	}
	var all []string
	for _, state := range []awa.CheckState{awa.CheckCritical, awa.CheckWarning, awa.CheckUnknown, silenced, awa.CheckPending} {
		if counts[state] > 0 {
			all = append(all, fmt.Sprintf("%d %s", counts[state], state))
		}
	}
	if counts[awa.CheckOK] > 0 && !s.isSampled() { // a sample has all failing checks, but few of the others
		all = append(all, fmt.Sprintf("%d OK", counts[awa.CheckOK]))
	}
	return strings.Join(all, ", ")
}

// hasChannel reports whether a node's agent is known to have notifications set up, whether or not they work.
func hasChannel(n *awa.NodeStatus) bool {
	return hasAnswered(n) && (n.Self.Notifies || n.Self.NotifyURLs || len(n.Self.Channels) > 0)
}

func (s *snapshot) notifications() string {
	notifying := s.countNodes(hasChannel)
	answered := s.countNodes(hasAnswered)
	switch {
	case notifying == 0 && s.isSampled():
		return "Not set up on any agent that " + s.status.Agent + " asked"
	case notifying == 0:
		return "Not set up on any online agent"
	case notifying == answered:
		return "Set up on " + s.everyAgent()
	}
	return fmt.Sprintf("Set up on %d of the %d agents that answered", notifying, answered)
}

// replication returns the fold with the leader and the voters.
func (s *snapshot) replication() page.Fold {
	st := s.status
	fold := page.Fold{Summary: "healthy", Facts: []page.Fact{
		{Name: "Leader", Value: cmp.Or(st.Leader, "none")},
		{Name: "Voters", Value: cmp.Or(strings.Join(st.Voters, ", "), "unknown")},
		{Name: "Node list", Value: fmt.Sprintf("At change %d on %s", st.State, st.Agent)},
		{Name: "Cluster ID", Value: st.Cluster},
	}}
	isFault := func(c awa.Condition) bool { return c.Code.Has(awa.OfReplication) }
	awayVoters := s.countNodes(func(n *awa.NodeStatus) bool {
		return n.Verdict != awa.Online && slices.Contains(st.Voters, n.Node.Name)
	})
	blocksEdits := func(c awa.Condition) bool { return c.Code == awa.NoMajority || c.Code == awa.NoLeader }
	isBlocked := len(s.result.DeadVoters) > 0 || slices.ContainsFunc(st.Health, blocksEdits)
	switch {
	case st.Leader == "" && !isBlocked: // the other agents may well have one
		fold.Summary = st.Agent + " knows no leader"
	case s.result.IsReadOnly():
		fold.Summary = "read-only"
	case awayVoters > 0:
		fold.Summary = fmt.Sprintf("%d of %d voters online", len(st.Voters)-awayVoters, len(st.Voters))
	case slices.ContainsFunc(st.Health, isFault):
		fold.Summary = "working, with warnings"
	}
	return fold
}

// nextSteps returns what remains to be set up in a new cluster.
func (s *snapshot) nextSteps() (all []report.Explanation) {
	agent := s.status.Agent
	if !s.status.Insecure { // the join command has the key
		all = append(all, report.Explanation{
			Headline: "Add another server",
			Sentence: "Install the package there and paste the join command.",
			Steps:    []words.Step{{Purpose: "Show the command", On: agent, Command: "awa-agent init --show-join"}},
		})
	}
	if s.countNodes(hasChannel) == 0 {
		all = append(all, report.Explanation{
			Headline: "No agent sends notifications yet",
			Sentence: "Unless your monitoring runs check_awa, add a chat, pager or mail server.",
			Steps:    []words.Step{{Purpose: "Add its URL", On: agent, Command: "awa-agent notify add URL"}},
		})
	}
	return all
}
