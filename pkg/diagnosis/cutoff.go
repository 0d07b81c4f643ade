package diagnosis

import (
	"fmt"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// IsCutOff is the cause of an alarm about an agent that can't tell whether it is cut off or the others are dead. Its
// subject is the same as that of the others' alarm about this agent, so that either side can end both. Only a Survey has
// it.
const IsCutOff Cause = "cut_off"

var cutOffWording = wording{
	title: title{"{Nodes} {still}can't reach {missing}", "{Nodes} [is|are] no longer cut off", "{Nodes} [was|were] cut off"},
	why:   "either {nodes} is cut off, or the other side is down",
	do:    "check the network of {nodes}, then the power of the other side",
}

// sameCut is how far apart an agent notices the silences that one cut has caused.
const sameCut = time.Minute

// isSilent reports whether nothing at all comes from a node, as if the network to it were cut.
func isSilent(n *awa.NodeStatus) bool { return n.Verdict == awa.Offline && !responds(n) }

// MinoritySince returns since when most agents have been silent to the agent whose view a status is, or the zero time.
// Of two halves, the one with more voters is the majority. An agent whose absence is planned counts only if it has
// outlasted the silent ones. now decides whether a maintenance lasts.
func MinoritySince(st awa.ClusterStatus, now time.Time) time.Time {
	var silent, planned []*awa.NodeStatus
	lead := 0
	weightOf := func(n *awa.NodeStatus) int {
		if slices.Contains(st.Voters, n.Node.Name) {
			return len(st.Voters) + 2
		}
		return len(st.Voters) + 1
	}
	for i := range st.Nodes {
		switch n := &st.Nodes[i]; {
		case n.Node.UID == "":
		case isSilent(n) && isPlanned(n, now):
			planned = append(planned, n)
		case isSilent(n):
			silent = append(silent, n)
			fallthrough
		default:
			lead += weightOf(n)
		}
	}
	slices.SortFunc(silent, func(a, b *awa.NodeStatus) int { return a.Since.Compare(b.Since) })
	for _, n := range planned {
		if len(silent) > 0 && n.Since.Sub(silent[len(silent)-1].Since) > recent {
			lead += weightOf(n)
		}
	}
	for _, n := range silent {
		lead -= 2 * weightOf(n)
		if lead <= 0 {
			return n.Since
		}
	}
	return time.Time{}
}

func isPlanned(n *awa.NodeStatus, now time.Time) bool {
	return n.Goodbye != nil || n.Node.InMaintenance(now)
}

// unansweredSince returns when the last node fell silent, or the zero time if its absence is planned.
func (s *Survey) unansweredSince() (since time.Time) {
	var planned time.Time
	for i := range s.Nodes {
		switch n := &s.Nodes[i]; {
		case isSilent(n) && isPlanned(n, s.Now):
			planned = latest(planned, n.Since)
		case isSilent(n):
			since = latest(since, n.Since)
		}
	}
	if planned.Sub(since) > recent {
		return time.Time{}
	}
	return since
}

// explainByCut adds the alarm that the observer is cut off, in place of those about all that it can't reach. If the
// observer is neither in a minority nor under maintenance, that takes several nodes.
func (s *Survey) explainByCut() {
	since := MinoritySince(s.ClusterStatus, s.Now)
	isMinority := !since.IsZero()
	s.MayBeCutOff = isMinority || NetworkOf(s.ClusterStatus, s.Now).Unanswered
	if !s.MayBeCutOff {
		return
	}
	if !isMinority {
		since = s.unansweredSince()
	}
	var missing []awa.Node
	for i := range s.Alarms {
		if f := &s.Alarms[i]; s.isMissing(f) {
			missing = append(missing, f.Nodes[0])
			f.IsOutOfReach = isMinority
		}
	}
	agent := s.firstOnThisSide()
	if agent == nil || since.IsZero() || len(missing) == 0 {
		return
	}
	if len(missing) == 1 && !isMinority && !agent.InMaintenance(s.Now) {
		return
	}
	cut := Finding{Cause: IsCutOff, Severity: awa.SeverityCritical, Nodes: []awa.Node{*agent}, Verdict: awa.Offline,
		Since: since, Maintained: agent.InMaintenance(s.Now), Observer: s.Agent, At: s.Now,
		Missing: &Finding{Nodes: missing, Label: CommonLabel(missing, s.Nodes), Everyone: len(missing) == len(s.Nodes)-1}}
	for i := range s.Alarms {
		f := &s.Alarms[i]
		isAtOnce := !isMinority || f.Since.Sub(since).Abs() <= sameCut
		if (s.isMissing(f) && isAtOnce) || f.Cause == NoWatcher || f.Code == awa.NoLeader {
			cut.explain(f)
		}
	}
	s.Alarms = slices.Insert(s.Alarms, 0, cut)
}

// isMissing reports whether a finding is about a node that is silent without a known reason.
func (s *Survey) isMissing(f *Finding) bool {
	n := s.nodes[f.Name()]
	return f.IsAboutNodes() && f.Grace.IsZero() && isSilent(n) && !isPlanned(n, s.Now)
}

// firstOnThisSide returns the agent that stands for all that are cut off together: the first one that is online, if
// possible one that is not under maintenance. It is nil if none is on the list.
func (s *Survey) firstOnThisSide() (first *awa.Node) {
	for i := range s.Nodes {
		switch n := &s.Nodes[i]; {
		case n.Node.UID == "" || n.Verdict != awa.Online:
		case !n.Node.InMaintenance(s.Now):
			return &n.Node
		case first == nil:
			first = &n.Node
		}
	}
	return first
}

// missing names the nodes that an agent that is cut off can't reach.
func (f Finding) missing() string {
	if f.Missing.Everyone && len(f.Missing.Nodes) > words.Few {
		return fmt.Sprintf("any of the other %d nodes", len(f.Missing.Nodes))
	}
	return f.Missing.field("anyOf")
}
