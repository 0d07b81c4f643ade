package diagnosis

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// Group merges the findings that have one cause, and sorts the result worst first: by severity, then nodes before
// local checks before health codes, then by size. list is the whole node list, in which it looks for a label that the
// nodes of a group share. It is nil if only some nodes are known.
func Group(findings []Finding, list []awa.NodeStatus) []Finding {
	var groups []Finding
	index := map[groupKey]int{}
	for _, f := range findings {
		i, known := index[keyOf(f)]
		if known && len(f.Nodes) > 0 {
			groups[i].add(f)
			continue
		}
		index[keyOf(f)] = len(groups)
		f.Nodes = slices.Clone(f.Nodes)
		f.Loss.Paths = slices.Clone(f.Loss.Paths)
		groups = append(groups, f)
	}
	labels := labelCounter{list: list}
	for i := range groups {
		g := &groups[i]
		if g.Cause == LossyPath { // a label of the subjects would say nothing about the other ends
			g.Nodes = distinct(g.Nodes)
			continue
		}
		g.Label = labels.common(g.Nodes)
		observerIsCutOff := g.CutOff != "" && g.CutOff == g.Observer
		g.Everyone = g.IsAboutNodes() && observerIsCutOff && len(g.Nodes) == len(list)-1
	}
	slices.SortStableFunc(groups, WorstFirst)
	return groups
}

// groupKey is what the findings of a group agree on.
type groupKey struct {
	cause      Cause
	severity   awa.Severity
	verdict    awa.Verdict
	code       awa.HealthCode
	checkState awa.CheckState
	cutOff     string
	detail     string
	noSubject  bool
	lapse      Lapse
	prober     string
	// maybeElsewhere keeps the nodes whose links are blamed apart from those that may only have lossy peers.
	maybeElsewhere bool
}

func keyOf(f Finding) groupKey {
	key := groupKey{cause: f.Cause, severity: f.Severity, verdict: f.Verdict, code: f.Code, checkState: f.CheckState,
		cutOff: f.CutOff, noSubject: len(f.Nodes) == 0, lapse: f.Lapse, maybeElsewhere: f.Loss.MaybeElsewhere}
	switch {
	case f.Cause == Moved: // each has an advice of its own
		key.detail = f.Name()
	case f.Cause == Unresolved: // one fault of the observer, whether or not the nodes are known to be up
		key.severity = ""
		key.verdict = ""
	case f.IsNotChecked():
		key.detail = f.WatchFrom + f.Detail
	case f.Verdict != "":
		key.detail = f.Detail
	}
	if f.Cause == NoNetwork || f.Cause == NoNameServer || f.Cause == CantConnect { // the advice is about that agent
		key.prober = f.prober()
	}
	return key
}

// add merges another finding into a group, which keeps the worst severity, and otherwise only what is true of all its
// nodes.
func (f *Finding) add(other Finding) {
	f.Nodes = append(f.Nodes, other.Nodes...)
	if CompareSeverity(other.Severity, f.Severity) > 0 {
		f.Severity = other.Severity
		f.Verdict = other.Verdict
	}
	f.Since = earliest(f.Since, other.Since)
	f.Down = f.Down.merge(other.Down)
	f.Loss.add(other.Loss)
	if other.Announced.Before(f.Announced) {
		f.Announced = other.Announced
		f.Grace = other.Grace
	}
	f.Witnesses = min(f.Witnesses, other.Witnesses)
	f.Changes = min(f.Changes, other.Changes)
	f.Maintained = f.Maintained && other.Maintained
	f.MaybeDistant = f.MaybeDistant && other.MaybeDistant
	f.Redundant = f.Redundant && other.Redundant
	f.SeenBy = nil
	f.CallsFrom = ""
	f.Text = ""
	f.AnswersPing = f.AnswersPing && other.AnswersPing
	f.Note = cmp.Or(f.Note, other.Note)
	isNotShared := func(agent string) bool { return !slices.Contains(other.ReportedBy, agent) }
	f.ReportedBy = slices.DeleteFunc(slices.Clone(f.ReportedBy), isNotShared)
	if f.WatchFrom != other.WatchFrom {
		f.WatchFrom = ""
	}
	if f.Detail != other.Detail {
		f.Detail = ""
	}
	if f.Do != other.Do {
		f.Do = f.Code.Condition("").Do
	}
}

// earliest returns the earlier of two times, of which zero means unknown.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// WorstFirst compares findings for sorting.
func WorstFirst(a, b Finding) int {
	return cmp.Or(
		CompareSeverity(b.Severity, a.Severity),
		cmp.Compare(a.subjectRank(), b.subjectRank()),
		cmp.Compare(len(b.Nodes), len(a.Nodes)),
	)
}

// CompareSeverity compares severities for sorting, the mildest first.
func CompareSeverity(a, b awa.Severity) int {
	order := []awa.Severity{awa.SeverityOK, awa.SeverityWarning, awa.SeverityCritical}
	return cmp.Compare(slices.Index(order, a), slices.Index(order, b))
}

func (f Finding) subjectRank() int {
	switch {
	case f.Verdict != "" && f.Verdict != awa.Online:
		return 0
	case f.CheckState != "":
		return 1
	}
	return 2
}

// CommonLabel returns a label that exactly these nodes of a list have, such as "rack=r7", or "". With it, a dead rack
// is one failure. It needs a few nodes, and ignores a label that the whole list has.
func CommonLabel(nodes []awa.Node, list []awa.NodeStatus) string {
	return (&labelCounter{list: list}).common(nodes)
}

// labelCounter counts the labels of a list when they are first needed.
type labelCounter struct {
	list   []awa.NodeStatus
	counts map[label]int
}

type label struct{ key, value string }

func (c *labelCounter) common(nodes []awa.Node) string {
	if len(nodes) < words.Few || len(nodes) >= len(c.list) {
		return ""
	}
	for _, key := range slices.Sorted(maps.Keys(nodes[0].Labels)) {
		value := nodes[0].Labels[key]
		lacks := func(n awa.Node) bool { return n.Labels[key] != value }
		if !slices.ContainsFunc(nodes, lacks) && c.count(label{key, value}) == len(nodes) {
			return key + "=" + value
		}
	}
	return ""
}

func (c *labelCounter) count(l label) int {
	if c.counts == nil {
		c.counts = map[label]int{}
		for i := range c.list {
			for key, value := range c.list[i].Node.Labels {
				c.counts[label{key, value}]++
			}
		}
	}
	return c.counts[l]
}
