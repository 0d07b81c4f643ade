package events

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

const (
	// causeCutOff is the cause of an awa.EventWatching after a time in which this agent ran, but was cut off.
	causeCutOff = "cut_off"
	// together is how far apart sweeps may notice that nodes have failed or returned at the same moment.
	together = 15 * time.Second
)

// cutOff recognizes in hindsight that this agent was cut off: several nodes fell silent together, nothing else answered,
// and another agent turns out to have run all the time. Anything less may be a real death, and stays downtime.
type cutOff struct {
	agent    string
	from, to time.Time // of the silence; zero before it begins and ends
}

// swept returns how long this agent was cut off if a sweep has just shown that, and otherwise 0.
func (c *cutOff) swept(nodes []awa.NodeStatus, findings []diagnosis.Finding, now time.Time) time.Duration {
	var silentSince []time.Time
	for _, f := range findings {
		if f.Verdict == awa.Offline && f.CutOff != "" && f.CutOff == f.Observer && !f.Since.IsZero() {
			c.agent = f.Observer
			silentSince = append(silentSince, f.Since)
		}
	}
	switch {
	case len(silentSince) > 0:
		if c.from.IsZero() || !c.to.IsZero() {
			*c = cutOff{agent: c.agent, from: commonStart(silentSince)}
		}
		return 0
	case c.from.IsZero():
		return 0
	case c.to.IsZero():
		c.to = now
	}
	lasted := now.Sub(c.from)
	ranAllTheTime := func(n awa.NodeStatus) bool {
		isBack := n.Verdict == awa.Online && n.Node.Name != c.agent && n.Self != nil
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

// commonStart returns when the last failures began, or zero if the last one came alone.
func commonStart(failures []time.Time) time.Time {
	last := slices.MaxFunc(failures, time.Time.Compare)
	failures = slices.DeleteFunc(failures, func(at time.Time) bool { return last.Sub(at) > together })
	if len(failures) < 2 {
		return time.Time{}
	}
	return slices.MinFunc(failures, time.Time.Compare)
}
