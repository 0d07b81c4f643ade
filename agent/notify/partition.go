package notify

import (
	"cmp"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// An agent that may be cut off raises an alarm for each node that it misses. People still get one message, and one
// incident, which has the id of the first agent on this side. The other side reports that agent under the same id, so it
// can close the incident if this side is switched off.

// cut is the latest time in which this agent may have been cut off.
type cut struct {
	began      time.Time
	rejoinedAt time.Time // when silent nodes last began to respond again
}

// next returns the cut after the sweep of a view. Nodes that return one after the other are one return.
func (c cut) next(before, v *view) cut {
	hadDoubt := before.Partition.Exists()
	isNew := v.SweptAt.Sub(c.rejoinedAt) > allProbedWithin
	switch {
	case isNew && !hadDoubt && v.Partition.Exists():
		c.began = v.Now
	case isNew && hadDoubt && v.HasReturnsSince(before.Survey):
		c.rejoinedAt = v.SweptAt
	}
	return c
}

// sharedIncidents returns the id of the shared incident for those changes that have one.
func (s situation) sharedIncidents(changes []change) map[subject]string {
	shared := map[subject]string{}
	var missing []subject
	for _, c := range changes {
		if c.Node == 0 || !c.state.isProblem() || c.finding.CutOff == "" {
			continue
		}
		shared[c.subject] = s.alarmOf(c.subject).Incident
		if !s.ledger.sent[c.subject].isAlarm() {
			missing = append(missing, c.subject)
		}
	}
	first := slices.IndexFunc(s.view.Nodes, func(n awa.NodeStatus) bool { return n.Node.UID != "" && n.Verdict == awa.Online })
	if len(missing) < 2 || first < 0 {
		return shared
	}
	id := incidentOf(s.view.Cluster, s.view.nodeSubject(s.view.Nodes[first].Node))
	for _, key := range missing {
		shared[key] = id
	}
	return shared
}

// incidents returns the shared incidents that the end of an alarm must close, or that an end has dealt with.
func (r record) incidents() []string {
	if r.Incident == "" {
		return r.AlsoIn
	}
	return append([]string{r.Incident}, r.AlsoIn...)
}

// incidentsOf returns the shared incidents that the alarms about a subject have opened, or may have.
func (s situation) incidentsOf(key subject) (ids []string) {
	for _, r := range []record{s.ledger.sent[key], s.ledger.tried[key]} {
		if r.state() != fine {
			ids = append(ids, r.incidents()...)
		}
	}
	return ids
}

// alsoIn returns a copy of the record with AlsoIn set to ids, except for the record's own incident.
func (r record) alsoIn(ids []string) record {
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	r.AlsoIn = slices.DeleteFunc(ids, func(id string) bool { return id == r.Incident })
	return r
}

// withOrphans returns the ledger after a merge, which may have replaced all alarms of an incident that the sender of their
// ends didn't know of. One of them then counts as tried, so that its end is sent again and closes the incident.
func (l ledger) withOrphans(before ledger, now time.Time) ledger {
	isKnown := map[string]bool{}
	for key, r := range l.sent {
		for _, id := range r.incidents() {
			isKnown[id] = isKnown[id] || r.isAlarm() || r.isNewerThan(before.sent[key])
		}
	}
	for _, r := range slices.Concat(sorted(before.tried), sorted(before.sent)) {
		for _, id := range r.incidents() {
			if r.isAlarm() && !isKnown[id] {
				isKnown[id] = true
				r.Stamp = l.stamp(r.subject(), now)
				l = l.withTried([]record{r})
			}
		}
	}
	return l
}

// incidents is what a message does to the shared incidents.
type incidents struct {
	shared   map[subject]string // the ids, for the alarms that remain open
	isOpen   map[string]bool    // includes single alarms, because a shared incident reuses an agent's id
	hasGrown map[string]bool    // it was open, and has got more nodes
	ended    []string
}

// incidentsAfter returns the incidents after a message with the changed records.
func (s situation) incidentsAfter(changed []record) incidents {
	all := incidents{shared: map[subject]string{}, isOpen: map[string]bool{}, hasGrown: map[string]bool{}}
	wasOpen := map[string]bool{}
	lasting := map[subject]record{}
	for key, r := range s.ledger.sent {
		if r.isAlarm() {
			wasOpen[cmp.Or(r.Incident, incidentOf(s.view.Cluster, key))] = true
		}
		if state := s.view.of(key).state; r.isAlarm() && state != fine && state != maintained {
			lasting[key] = r
		}
	}
	for _, r := range changed {
		lasting[r.subject()] = r
		if r.Incident != s.ledger.sent[r.subject()].Incident && wasOpen[r.Incident] {
			all.hasGrown[r.Incident] = true
		}
	}
	for key, r := range lasting {
		if r.isAlarm() {
			all.shared[key] = r.Incident
			all.isOpen[cmp.Or(r.Incident, incidentOf(s.view.Cluster, key))] = true
		}
	}
	for _, r := range changed {
		for _, id := range s.incidentsOf(r.subject()) {
			if !all.isOpen[id] && !slices.Contains(all.ended, id) {
				all.ended = append(all.ended, id)
			}
		}
	}
	return all
}

// withStragglers adds the nodes that stay away when a cut ends. Each is then an alarm of its own, with another remedy.
func (s situation) withStragglers(changes []change) []change {
	isEnding := map[string]bool{}
	isDue := map[subject]bool{}
	for _, c := range changes {
		isDue[c.subject] = true
		if id := s.ledger.sent[c.subject].Incident; id != "" && c.state == fine {
			isEnding[id] = true
		}
	}
	for key, r := range s.ledger.sent {
		o := s.view.of(key)
		if isEnding[r.Incident] && !isDue[key] && o.state == silent && o.finding.CutOff == "" {
			changes = append(changes, change{subject: key, observation: o, maybeSent: true})
		}
	}
	return changes
}

// hasUntoldCut reports whether a change follows an alarm that didn't get through to the service, about a silence that the
// other agents didn't confirm, or that the node's agent has outlived. That was probably this agent's own network.
func (s situation) hasUntoldCut(c change) bool {
	tried := s.ledger.tried[c.subject]
	n := s.view.Node(c.event.Node)
	hasSurvived := n != nil && n.Node.UID != "" && c.state == fine && !end{event: c.event}.restarted()
	isDoubtful := tried.Cause == string(diagnosis.NoAnswer) && (c.worst.Witnesses == 0 || hasSurvived)
	return !s.ledger.sent[c.subject].isAlarm() && (tried.CutOff != "" || isDoubtful)
}

// wasReportedSince reports whether another agent has an open alarm about this one, or has ended one since a time.
func (s situation) wasReportedSince(t time.Time) bool {
	own := s.view.Node(s.view.Agent)
	if own == nil {
		return false
	}
	r := s.ledger.sent[s.view.nodeSubject(own.Node)]
	return r.By != s.team.own && (r.isAlarm() || r.Stamp > t.UnixMilli())
}
