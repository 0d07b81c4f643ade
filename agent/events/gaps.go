package events

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// Time in which an agent saw nothing is not measured. This file finds such time while the agent's process exists.

const (
	// causeCutOff is the cause of an awa.EventWatching after a time in which this agent ran, but was cut off.
	causeCutOff = "cut_off"
	// causePaused is that cause after a time in which its process was stopped, or its computer slept.
	causePaused = "paused"
	// together is how far apart sweeps may notice that nodes have failed or returned at the same moment.
	together = 15 * time.Second
	// lateSweep is how much longer than two intervals a pause between sweeps may be before it is a gap.
	lateSweep = 15 * time.Second
)

// IsGap reports whether an agent was not watching between the ends of two sweeps, whose usual distance is interval. It
// also reads the wall clock, because the monotonic clock stops while a computer sleeps.
func IsGap(last, now time.Time, interval time.Duration) bool {
	return max(now.Sub(last), now.Round(0).Sub(last.Round(0))) > 2*interval+lateSweep
}

// cutOff recognizes in hindsight that this agent was cut off: it doubted its network when several nodes fell silent
// together, and one of their agents turns out to have run all the time. Anything less may be a real death, and stays
// downtime.
type cutOff struct {
	missing  map[uint64]bool // the ids of those nodes
	from, to time.Time       // of the silence; zero before it begins and ends
}

// swept returns how long this agent was cut off if a sweep has just shown that, and otherwise 0.
func (c *cutOff) swept(nodes []awa.NodeStatus, partition diagnosis.Partition, now time.Time) time.Duration {
	switch {
	case partition.Exists():
		if c.from.IsZero() || !c.to.IsZero() {
			*c = newCutOff(nodes, partition)
		}
		return 0
	case c.from.IsZero():
		return 0
	case c.to.IsZero():
		c.to = now
	}
	lasted := now.Sub(c.from)
	ranAllTheTime := func(n awa.NodeStatus) bool {
		isBack := n.Verdict == awa.Online && c.missing[n.Node.ID] && n.Self != nil
		return isBack && n.Self.Started > 0 && time.Duration(n.Self.Time-n.Self.Started)*time.Second >= lasted
	}
	if now.Sub(c.to) > together {
		*c = cutOff{}
	} else if slices.ContainsFunc(nodes, ranAllTheTime) {
		*c = cutOff{}
		return lasted + time.Second // the first ping that failed began earlier
	}
	return 0
}

func newCutOff(nodes []awa.NodeStatus, partition diagnosis.Partition) cutOff {
	c := cutOff{missing: map[uint64]bool{}}
	for _, n := range partition.Missing {
		c.missing[n.ID] = true
	}
	var silentSince []time.Time
	for i := range nodes {
		if c.missing[nodes[i].Node.ID] {
			silentSince = append(silentSince, nodes[i].Since)
		}
	}
	c.from = commonStart(silentSince)
	return c
}

// commonStart returns when the last failures began, or zero if the last one came alone.
func commonStart(failures []time.Time) time.Time {
	last := slices.MaxFunc(failures, time.Time.Compare)
	failures = slices.DeleteFunc(failures, func(at time.Time) bool { return last.Sub(at) > together })
	if len(failures) < 2 {
		return time.Time{}
	}
	return slices.MinFunc(failures, time.Time.Compare)
}

// addGaps records an awa.EventWatching for each period in which this agent was not watching. The caller holds r.mu.
func (r *Recorder) addGaps(st awa.ClusterStatus, interval time.Duration, now time.Time) {
	add := func(cause, why string, lasted time.Duration) {
		own, _ := r.list.Agent(r.list.Meta().UID)
		e := nodeEvent(awa.EventWatching, own, now, why)
		e.Cause = cause
		e.Lasted = awa.Seconds(lasted)
		r.log.Add(e)
	}
	if !r.sweptAt.IsZero() && IsGap(r.sweptAt, now, interval) {
		add(causePaused, "again after a pause", now.Round(0).Sub(r.sweptAt.Round(0)))
	}
	r.sweptAt = now
	if lasted := r.cutOff.swept(st.Nodes, diagnosis.PartitionOf(st, now), now); lasted > 0 {
		add(causeCutOff, "it was cut off", lasted)
	}
}
