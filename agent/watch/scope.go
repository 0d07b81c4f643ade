package watch

import (
	"fmt"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// scope has the options of a sweep. The zero scope pings every node and reuses no opinions.
type scope struct {
	// background makes the sweep reuse recent second opinions. Unless only is set, it also leaves most nodes of a
	// long list to other agents, see runShare.
	background bool
	// isCheck is set if a caller waits for the sweep, which may then rely on the background sweeps, see planCheck.
	isCheck bool
	// only selects the nodes to ping. nil means all nodes.
	only func(awa.Node) bool
	// before is the previous status of all nodes. It is used if only is set.
	before []awa.NodeStatus
	// due, if not zero, is the sweep's deadline. Pings are shortened or skipped to meet it.
	due time.Time
	// onlyObserves is set if the sweep doesn't decide this agent's verdicts, and so excuses no missed ping.
	onlyObserves bool
}

// has reports whether n is in the scope.
func (sc scope) has(n awa.Node) bool { return sc.only == nil || sc.only(n) }

// everyone returns the sweep's results, plus the previous status of the nodes outside its scope.
func (s *sweep) everyone() []awa.NodeStatus {
	if s.scope.only == nil {
		return s.statuses
	}
	return Merge(s.scope.before, s.statuses)
}

// Merge returns the union of before and since, preferring since. The arguments and the result are sorted by node
// id.
func Merge(before, since []awa.NodeStatus) []awa.NodeStatus {
	all := make([]awa.NodeStatus, 0, len(before)+len(since))
	for _, n := range before {
		for len(since) > 0 && since[0].Node.ID < n.Node.ID {
			all = append(all, since[0])
			since = since[1:]
		}
		if len(since) == 0 || since[0].Node.ID > n.Node.ID {
			all = append(all, n)
		}
	}
	return append(all, since...)
}

// SweepNamed is like SweepShared, but pings only the named nodes. It ignores case and unlisted names. Second opinions
// come from agents that were online in Run's last sweep. It falls back to SweepShared if none of them answers and
// there is time left, before Run's first sweep, and while maxProbes other requests are running.
func (w *Watcher) SweepNamed(state uint64, names []string, within time.Duration) Result {
	began := time.Now()
	within = w.roundTimeLimit(within)
	wanted := map[string]bool{}
	for _, name := range names {
		wanted[awa.NameKey(name)] = true
	}
	if last := w.Last(); !last.At.IsZero() {
		sc := scope{only: func(n awa.Node) bool { return wanted[n.Key()] }, before: last.Nodes}
		result, ok := w.joinSweep(fmt.Sprint(state, " only ", names), within, sc, w.probeSlots)
		left := within - time.Since(began)
		isOutOfTime := within > 0 && left < w.cfg.PingTimeout
		if ok && (!result.lacksSecondOpinion() || isOutOfTime) {
			return result
		}
		if within > 0 {
			within = max(left, time.Millisecond)
		}
	}
	return w.SweepShared(state, within)
}

// roundTimeLimit rounds a caller's time limit so that callers with similar limits share a sweep. 0 means no limit.
func (w *Watcher) roundTimeLimit(within time.Duration) time.Duration {
	const step = 100 * time.Millisecond
	if within >= longSweep*w.cfg.PingTimeout {
		return 0
	}
	return max(within.Truncate(step), min(within, step))
}

// lacksSecondOpinion reports whether a node that was not hurried failed and got no second opinion.
func (result Result) lacksSecondOpinion() bool {
	return slices.ContainsFunc(result.Nodes, func(n awa.NodeStatus) bool {
		return n.Verdict != awa.Online && n.Asked == 0 && !n.NotChecked() && !result.hurried[n.Node.ID]
	})
}

// answerTimePerNode is how long it takes to record, encode and send the status of one node on a busy server.
const answerTimePerNode = 60 * time.Microsecond

// answerTime returns how much of a caller's time limit a sweep leaves for the answer. That of a short list fits into
// the caller's own margin.
func (w *Watcher) answerTime(sc scope, within time.Duration) time.Duration {
	nodes := len(w.cfg.Nodes())
	if sc.only != nil || nodes <= awa.WatchAllMost {
		return 0
	}
	return min(time.Duration(nodes)*answerTimePerNode, within/4)
}
