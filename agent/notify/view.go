package notify

import (
	"cmp"
	"time"

	"are-we-alive/pkg/awa"
)

// view is what this agent knows after a sweep. It is not modified.
type view struct {
	awa.ClusterStatus
	at       time.Time     // when the sweep ended
	sweeps   int           // since this agent began to watch
	since    time.Time     // when it began to watch
	interval time.Duration // between sweeps
	cutOff   bool          // nothing answered this agent
	longList bool          // no agent pings the whole list
	// subjects has those with a finding, now or lately.
	subjects map[subject]observation
	nodes    map[string]*awa.NodeStatus // by name
	lossy    lossyNodes
}

// of returns the observation of a subject, also of one that this agent has never seen as a problem.
func (v *view) of(key subject) observation {
	if o, ok := v.subjects[key]; ok {
		return o
	}
	o := observation{state: v.stateWithoutFinding(key, observation{}), steady: streak{v.since, v.sweeps}}
	o.event = v.endEvent(key, awa.Event{}, v.at)
	if o.state == maintained {
		o.event = maintenanceEvent(o.event, v.at)
	}
	return o
}

// watched reports whether the view shows the state of a subject.
func (v *view) watched(key subject) bool {
	n := v.nodes[key.name]
	switch {
	case v.sweeps == 0, key.cluster != v.ClusterName:
		return false
	case key.code == "":
		return n != nil && !isUndecided(n, "")
	}
	return n == nil || !isUndecided(n, key.code)
}

// stateWithoutFinding returns the state of a subject that has no finding in the view. last is its previous observation,
// which may be zero.
func (v *view) stateWithoutFinding(key subject, last observation) state {
	n := v.nodes[key.name]
	switch {
	case key.cluster != v.ClusterName, n == nil:
		return fine
	case key.code == awa.PacketLoss:
		return v.lossState(key, cmp.Or(last.foundAt, v.since))
	case !isUndecided(n, key.code):
		return fine
	case key.code == awa.UnexpectedReboot && v.at.Sub(cmp.Or(last.finding.Since, v.since)) >= awa.CrashWarningPeriod:
		return fine
	case key.code == "" && n.Node.ID != key.node: // another node has its name now
		return fine
	case n.Node.InMaintenance(v.at):
		return maintained
	}
	return undecided
}
