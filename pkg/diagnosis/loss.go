package diagnosis

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// Loss is the evidence for a finding about packet loss.
type Loss struct {
	// Least and Most are the lowest and the highest loss among the subjects or paths, in percent.
	Least, Most float64
	// SeenBy and Of are as in awa.LossyLink. They are 0 for a path, and for a group whose subjects differ in them.
	SeenBy, Of int
	// Unblamed is set for the findings of UnblamedLosses.
	Unblamed bool
	// MaybeElsewhere is set if the evidence doesn't show that the subject's own link is at fault.
	MaybeElsewhere bool
}

// HasLoss reports whether a node's loss is measured and matters. That of a dead node is from before its death.
func HasLoss(n *awa.NodeStatus) bool { return n.Loss != nil && !IsDead(n.Verdict) }

// lossWindow is the time over which loss is measured. An agent that has no figure by then won't get one.
const lossWindow = 10 * time.Minute

// awaitsLoss reports whether a node's loss is not measured yet, because the agent that counts it was just started.
func awaitsLoss(n *awa.NodeStatus) bool {
	switch {
	case n.Loss != nil:
		return false
	case n.Node.Kind() == awa.KindPing:
		return len(n.ReportedBy) == 0 && n.Told == 0
	}
	return n.Self != nil && n.Self.Time-n.Self.Started < int64(lossWindow.Seconds())
}

// ofLink returns the finding about a node whose link is blamed for losing packets.
func (v *view) ofLink(n *awa.NodeStatus) []Finding {
	if !HasLoss(n) || n.Loss.Link == nil {
		return nil
	}
	return []Finding{v.ofLoss(n)}
}

// UnblamedLosses returns a finding for each node whose loss is measured and whose link is not blamed. Diagnose leaves
// them out, because only a reader's own threshold can make them a problem.
func UnblamedLosses(st awa.ClusterStatus, now time.Time) (all []Finding) {
	v := newView(st, now)
	for i := range v.Nodes {
		if n := &v.Nodes[i]; HasLoss(n) && n.Loss.Link == nil {
			all = append(all, v.ofLoss(n))
		}
	}
	return v.withSilences(all)
}

// ofLoss returns the finding about the loss of a node over all its paths.
func (v *view) ofLoss(n *awa.NodeStatus) Finding {
	f := v.newWarning(n.Node, LosesPackets)
	f.Code = awa.PacketLoss
	f.Loss = Loss{Least: n.Loss.Percent, Most: n.Loss.Percent, Unblamed: n.Loss.Link == nil, MaybeElsewhere: true}
	if link := n.Loss.Link; link != nil {
		f.Since = unixTime(link.Since)
		f.Loss.SeenBy = link.SeenBy
		f.Loss.Of = link.Of
		f.Loss.MaybeElsewhere = link.SeenBy < 2 // one agent can't tell a link from a path
	}
	return f.withText()
}

// ofLossyPaths returns a finding for each lossy path, the worst first. Its two directions are one finding, with the loss
// of the worse one.
func (v *view) ofLossyPaths() (all []Finding) {
	index := map[[2]string]int{} // in all, by the keys of the ends
	for to := range v.Nodes {
		if !HasLoss(&v.Nodes[to]) {
			continue
		}
		for _, reported := range v.Nodes[to].Loss.Paths {
			f := v.ofPath(to, reported)
			ends := f.Paths[0].key()
			i, known := index[ends]
			if !known {
				index[ends] = len(all)
				all = append(all, f)
				continue
			}
			all[i].addDirection(f)
		}
	}
	slices.SortStableFunc(all, func(a, b Finding) int { return cmp.Compare(b.Loss.Most, a.Loss.Most) })
	for i := range all {
		all[i] = all[i].withText()
	}
	return all
}

// ofPath returns the finding about one direction of a path. to is the index of the node that reports it.
func (v *view) ofPath(to int, reported awa.LossyPath) Finding {
	f := v.newPathWarning(v.pathBetween(to, reported.From), LossyPath, awa.PacketLoss)
	f.Since = unixTime(reported.Since)
	f.Loss = Loss{Least: reported.Percent, Most: reported.Percent}
	f.HasMorePaths = v.Nodes[to].Loss.MorePaths > 0
	return f
}

// positionsOf returns the index of each node of a status, by awa.NameKey.
func positionsOf(st awa.ClusterStatus) map[string]int {
	positions := make(map[string]int, len(st.Nodes))
	for i := range st.Nodes {
		positions[st.Nodes[i].Node.Key()] = i
	}
	return positions
}

// addDirection merges the finding about the other direction of a path.
func (f *Finding) addDirection(other Finding) {
	f.Since = Earlier(f.Since, other.Since)
	f.Loss.Most = max(f.Loss.Most, other.Loss.Most)
	f.Loss.Least = f.Loss.Most
	f.HasMorePaths = f.HasMorePaths || other.HasMorePaths
}

// add merges the evidence of another finding into a group's evidence.
func (l *Loss) add(other Loss) {
	l.Least = min(l.Least, other.Least)
	l.Most = max(l.Most, other.Most)
	l.Unblamed = l.Unblamed && other.Unblamed
	if l.SeenBy != other.SeenBy || l.Of != other.Of {
		l.SeenBy = 0
		l.Of = 0
	}
}

// text returns the figure with its evidence: "about 16%, seen by 3 of 3 agents".
func (l Loss) text() string {
	text := "about " + Percent(l.Least)
	if most := Percent(l.Most); most != Percent(l.Least) {
		text += " to " + most
	}
	if l.Of == 0 {
		return text
	}
	return fmt.Sprintf("%s, seen by %d of %s", text, l.SeenBy, words.Count(l.Of, "agent"))
}

// Percent formats a loss for people: "16%", or "4.5%" below 10%.
func Percent(percent float64) string {
	rounded := math.Round(percent)
	if percent < 10 {
		rounded = math.Round(percent*10) / 10
	}
	return strconv.FormatFloat(rounded, 'f', -1, 64) + "%"
}

// worstPath names the path that loses most: "between web1 and db1".
func (f Finding) worstPath() string {
	if len(f.Paths) == 0 {
		return "on a path of " + f.field("nodes")
	}
	return f.Paths[0].String()
}

// paths names the worst path, and counts the others: "between web1 and db1, and on 2 more paths".
func (f Finding) paths() string {
	more := len(f.Paths) - 1
	switch {
	case more < 1:
		return f.worstPath()
	case f.HasMorePaths:
		return f.worstPath() + ", and on at least " + words.Count(more, "more path")
	}
	return f.worstPath() + ", and on " + words.Count(more, "more path")
}
