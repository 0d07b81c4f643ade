package notify

import (
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// view is what this agent knows after a sweep. It is not modified.
type view struct {
	*diagnosis.Survey
	sweeps   int  // since this agent began to watch
	longList bool // no agent pings the whole list
	// rebootedAt is when this agent's first sweep after an announced reboot ended, or zero.
	rebootedAt time.Time
	lastCut    cut
	// subjects has those with a finding, now or lately.
	subjects map[subject]observation
}

// of returns the observation of a subject, also of one that this agent has never seen as a problem.
func (v *view) of(key subject) observation {
	if o, ok := v.subjects[key]; ok {
		return o
	}
	o := observation{state: v.stateWithoutFinding(key, observation{}), steady: streak{v.Since, v.Since, v.sweeps}}
	o.event = v.endEvent(key, awa.Event{}, v.Now)
	if o.state == maintained {
		o.event = maintenanceEvent(o.event, v.Now)
	}
	return o
}

// nodeSubject returns the subject of a node's own problems.
func (v *view) nodeSubject(n awa.Node) subject {
	return subject{Cluster: v.ClusterName, Node: n.ID, Name: n.Name}
}

// watched reports whether the view shows the state of a subject.
func (v *view) watched(key subject) bool { return v.sweeps > 0 && v.Shows(key) }

// stateWithoutFinding returns the state of a subject that has no finding in the view. last is its previous observation,
// which may be zero.
func (v *view) stateWithoutFinding(key subject, last observation) state {
	switch v.Resolve(key, last.finding) {
	case diagnosis.Ended:
		return fine
	case diagnosis.Maintained:
		return maintained
	}
	return undecided
}

// newStreak returns a streak that begins with the view's sweep.
func (v *view) newStreak(sweeps int) streak {
	return streak{began: v.SweptAt, since: v.Now, sweeps: sweeps}
}
