package notify

import (
	"cmp"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
)

// end is the end of one subject's problem.
type end struct {
	// finding is the problem that has ended.
	finding diagnosis.Finding
	event   Event
	// from and to are when the problem began and ended. Each is zero unless an agent watched it.
	from, to time.Time
	// expected is set if people got its alarm, or wait for the node. rebootOnly is set if a reboot is all there is to tell.
	expected, rebootOnly bool
	// sawFlapping is set if this agent saw the subject flap until now.
	sawFlapping bool
	// crash is the unexpected reboot that ended the outage, or nil. crashIsNews is set unless people know of it already.
	crash       *diagnosis.Finding
	crashIsNews bool
	// loss is what is known when an alarm about packet loss ends. maintainedNode is the node whose maintenance ends it,
	// which may be either end of a path.
	loss           lossEvidence
	maintainedNode string
}

// endKind is the way in which people are told of an end.
type endKind int

// The kinds, in the order in which they are told.
const (
	wasCutOff   endKind = iota // this agent reached nothing, not even the receiver
	hasCrashed                 // an outage has ended with an unexpected reboot
	recovered                  // the problem of an alarm is over
	wasProblem                 // a problem is over whose alarm may not have arrived
	isOnline                   // a node is online, and this agent can't say more
	hasRebooted                // without a goodbye
	lossMoved                  // packet loss is blamed on something else
	lossUnknown                // packet loss is not measured any more
	inMaintenance
	wasRenamed
	wasRemoved
	scriptOnly // only the script gets it
)

// kind returns how to tell an end. sender is this agent.
func (e end) kind(sender string) endKind {
	f := e.finding
	isOthersView := f.Observer != sender && (f.CutOff != "" || f.Verdict == awa.Unreachable)
	missedFlapping := f.IsFlapping() && !e.sawFlapping
	switch {
	case e.crash != nil:
		return hasCrashed
	case f.Redundant, e.rebootOnly && e.event.Announced, e.event.Code == awa.UnexpectedReboot:
		return scriptOnly
	case e.event.Kind == awa.EventMaintenance:
		return inMaintenance
	case e.event.Kind == awa.EventRemoved && e.event.Why != "":
		return wasRenamed
	case e.event.Kind == awa.EventRemoved:
		return wasRemoved
	case e.loss == lossElsewhere:
		return lossMoved
	case e.loss == lossUnmeasured:
		return lossUnknown
	case e.rebootOnly:
		return hasRebooted
	case f.Verdict != "" && (isOthersView || missedFlapping):
		return isOnline
	case e.expected, f.Cause == diagnosis.CheckRemoved:
		return recovered
	case f.CutOff == sender && !e.restarted():
		return wasCutOff
	}
	return wasProblem
}

// restarted reports whether the node's agent is a new process, which shows that it was really away.
func (e end) restarted() bool {
	return e.event.Kind == awa.EventRestarted || e.event.Kind == awa.EventRebooted
}

// ended returns the finding whose words fit the end. They claim no more than this agent knows.
func (e end) ended() diagnosis.Finding {
	f := e.finding
	switch {
	case f.CutOff != "" && f.Verdict != "" && !e.restarted(): // the node may never have been away
		f.Cause = diagnosis.Unreachable
	case f.Cause == diagnosis.CheckFlapping && !e.sawFlapping:
		f.Cause = diagnosis.CheckFails
	case f.Verdict == awa.Offline && f.Cause != diagnosis.Blocked && f.Cause != diagnosis.Moved:
		f.Cause = diagnosis.NoAnswer // these causes end alike, so they share a sentence
		f.CutOff = ""
	}
	f.Severity = ""
	f.CheckState = ""
	f.Detail = ""
	return f
}

// ending is one or more ends in words.
type ending struct {
	headline string
	details  []string // the lines below the headline, if that is the title
	line     string   // all in one line
	subjects int
}

// endings returns the story's ends in words, with those that end alike merged.
func (s story) endings() (all []ending) {
	byKind := map[endKind][]end{}
	for _, e := range s.ends {
		kind := e.kind(s.status.Agent)
		byKind[kind] = append(byKind[kind], e)
	}
	for kind := wasCutOff; kind < scriptOnly; kind++ {
		ends := byKind[kind]
		if len(ends) == 0 {
			continue
		}
		switch kind {
		case wasCutOff:
			all = append(all, s.cutOffEnding(ends))
		case hasCrashed:
			all = append(all, s.crashEndings(ends)...)
		case lossMoved, lossUnknown:
			all = append(all, openLossEnding(ends, kind))
		case recovered, wasProblem:
			all = append(all, s.recoveries(ends, kind)...)
		default:
			all = append(all, nodesEnding(ends, kind))
		}
	}
	return all
}

// cutOffEnding tells of an outage of this agent's network, in place of all that it could not reach.
func (s story) cutOffEnding(ends []end) ending {
	agent := s.status.Agent
	ofNodes := slices.DeleteFunc(slices.Clone(ends), func(e end) bool { return e.finding.Verdict == "" })
	if len(ofNodes) > 0 { // a health code is raised some time after the outage began
		ends = ofNodes
	}
	last := slices.MaxFunc(ends, func(a, b end) int { return a.from.Compare(b.from) }) // others may have died before
	result := ending{headline: agent + " was cut off for a while", subjects: 1}
	what := "it reached nothing"
	if lasted := durationOf(last.from, last.to); lasted > 0 {
		result.headline = agent + " was cut off for " + awa.Ago(lasted)
		what += " " + s.periodText(last.from, last.to)
	}
	result.line = result.headline + ": " + what
	result.details = []string{words.Capitalize(what) + ".", "Check the network of " + agent + " if this happens again."}
	return result
}

// periodText returns "from 03:12 to 03:18", or "at 03:12" for a period within one minute.
func (s story) periodText(from, to time.Time) string {
	start, end := diagnosis.Clock(from, s.now), diagnosis.Clock(to, s.now)
	if start == end {
		return diagnosis.At(from, s.now)
	}
	return "from " + start + " to " + end
}

// recoveries returns a sentence for each group of problems that end alike.
func (s story) recoveries(ends []end, kind endKind) (all []ending) {
	findings := make([]diagnosis.Finding, len(ends))
	lasted := durations{}
	for i, e := range ends {
		findings[i] = e.ended()
		findings[i].Lapsed = s.stillHasFile(e.finding)
		lasted.set(findings[i], durationOf(e.from, e.to))
	}
	for _, f := range diagnosis.Group(findings, s.status.Nodes) {
		text := f.EndHeadline(lasted.common(f))
		if kind == wasProblem {
			text = f.PastHeadline(lasted.common(f))
		}
		all = append(all, ending{headline: text, line: text, subjects: subjectsOf(f)})
	}
	return all
}

// stillHasFile reports whether the finding is awa.SetAside, and its agent still has saved changes.
func (s story) stillHasFile(f diagnosis.Finding) bool {
	isSame := func(c awa.Condition) bool { return c.Code == f.Code && c.Agent == f.Name() }
	return f.Code == awa.SetAside && slices.ContainsFunc(s.status.Health, isSame)
}

// durations has how long the problems of single findings lasted, or 0 if that is unknown.
type durations map[subject]time.Duration

func (d durations) set(f diagnosis.Finding, lasted time.Duration) {
	d[subject{code: f.Code, name: f.Name()}] = lasted
}

// common returns a duration that describes a whole group, or 0 if one is unknown or they differ too much.
func (d durations) common(group diagnosis.Finding) time.Duration {
	shortest := d[subject{code: group.Code, name: group.Name()}]
	longest := shortest
	for _, n := range group.Nodes {
		lasted := d[subject{code: group.Code, name: n.Name}]
		shortest = min(shortest, lasted)
		longest = max(longest, lasted)
	}
	if shortest == 0 || longest-shortest > max(shortest/10, 2*awa.DefaultWatch) {
		return 0
	}
	return (shortest + longest) / 2
}

// nodeEndings has the words for one node and for several, by the kind of end.
var nodeEndings = map[endKind][2]string{
	isOnline:      {"is online", "are online"},
	hasRebooted:   {"has rebooted, and is online", "have rebooted, and are online"},
	inMaintenance: {"is under maintenance", "are under maintenance"},
	wasRenamed:    {"was renamed", "were renamed"},
	wasRemoved:    {"was removed from the node list", "were removed from the node list"},
}

// nodesEnding returns the sentence for ends that are the same whatever the problem was.
func nodesEnding(ends []end, kind endKind) ending {
	var nodes []awa.Node
	for _, e := range ends {
		nodes = append(nodes, awa.Node{Name: cmp.Or(e.maintainedNode, e.event.Node)})
	}
	slices.SortFunc(nodes, func(a, b awa.Node) int { return cmp.Compare(a.Name, b.Name) })
	nodes = slices.CompactFunc(nodes, func(a, b awa.Node) bool { return a.Name == b.Name })
	text := diagnosis.Finding{Nodes: nodes}.Names() + " " + nodeEndings[kind][min(len(nodes), 2)-1]
	return ending{headline: text, line: text, subjects: len(nodes)}
}
