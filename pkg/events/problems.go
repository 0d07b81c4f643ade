package events

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/awa"
)

// subject identifies the node or health code that a problem is about. A rename makes it a different subject.
type subject struct {
	cluster string // the cluster name
	node    uint64 // 0 for a health code
	code    awa.HealthCode
	name    string // of the node, or of the agent that has the code
}

func compareSubjects(a, b subject) int {
	return cmp.Or(cmp.Compare(a.node, b.node), cmp.Compare(a.code, b.code), strings.Compare(a.name, b.name))
}

// problem is a problem that users were notified of, as it was raised. Under maintenance its severity is ok. Memory
// stores it as JSON.
type problem struct {
	MessageEvent
	Cluster string `json:"cluster_name,omitempty"`
	// Unsure is set while it is unknown whether users were notified of the problem or its end.
	Unsure bool `json:"unsure,omitempty"`
	// Own is set if this agent sent the problem and the leader may not know it.
	Own bool `json:"own,omitempty"`
}

// problems is the set of open problems.
type problems map[subject]problem

func (all problems) decode(b []byte) error {
	var list []problem
	err := json.Unmarshal(b, &list)
	for _, p := range list {
		all[subject{p.Cluster, p.NodeID, p.Code, p.Node}] = p
	}
	return err
}

// know records that users were notified of c.
func (all problems) know(c *change, own bool) {
	delete(all, c.subject)
	if !c.over() || c.event.Kind == awa.EventMaintenance {
		all[c.subject] = problem{MessageEvent: c.event, Cluster: c.cluster, Own: own}
	}
}

// doubt records that users may have been notified of c.
func (all problems) doubt(c *change, own bool) {
	p, ok := all[c.subject]
	if !ok && c.over() {
		return
	}
	if !ok {
		p = problem{MessageEvent: c.event, Cluster: c.cluster}
	}
	p.Unsure, p.Own = true, p.Own || own
	all[c.subject] = p
}

// list returns the ongoing problems of the named cluster.
func (all problems) list(cluster string) []MessageEvent {
	events := []MessageEvent{}
	for _, key := range slices.SortedFunc(maps.Keys(all), compareSubjects) {
		if p := all[key]; key.cluster == cluster && p.Severity != awa.SeverityOK {
			events = append(events, p.MessageEvent)
		}
	}
	return events
}

// change is a difference between a subject's current state and its last notification.
type change struct {
	subject
	event  MessageEvent // the event to send
	sweeps int          // how many sweeps it has lasted
	since  time.Time
	began  time.Time // start of the problem, across changes of state
}

func (c *change) over() bool { return c.event.Severity == awa.SeverityOK }

// stateOf returns the state that e reports. A second event with the same state need not be sent.
func stateOf(e MessageEvent) string {
	if e.Kind == awa.EventFlapping || e.Verdict == "" {
		return string(e.Kind) + checkState(e.Code, e.Why)
	}
	return string(e.Verdict)
}

// follow updates n.changes from a sweep. The caller holds n.mu.
func (n *Notifier) follow(s Sweep) {
	seen := map[subject]bool{}
	for i := range s.Nodes {
		st := &s.Nodes[i]
		for _, e := range failing(st, s.At) {
			key := subject{s.ClusterName, 0, e.Code, e.Node}
			seen[key] = true
			n.compare(key, e, st.Node.InMaintenance(s.At))
		}
		key := subject{s.ClusterName, st.Node.ID, "", st.Node.Name}
		well := st.Verdict == awa.Online && st.Flapping == 0
		e, news := n.events[key.node]
		_, known := n.open[key]
		if well && !known && !news {
			continue
		}
		seen[key] = true
		if !well && st.Goodbye.Restarting(s.At) { // not a problem yet
			delete(n.changes, key)
			continue
		}
		now := eventOf(st, e, s.At)
		if _, ok := st.Node.UntilOnline(); ok && !well && !known { // so that its return is sent
			n.open[key] = problem{MessageEvent: excused(now), Cluster: key.cluster}
		}
		n.compare(key, now, st.Node.InMaintenance(s.At))
		if well && n.changes[key] == nil && e.Verdict == awa.Online {
			delete(n.events, key.node)
		}
	}
	for _, c := range s.Conditions {
		key := subject{s.ClusterName, 0, c.Code, c.Agent}
		if seen[key] || c.Code.Severity() == awa.SeverityOK || // the agent on duty can't report its own failure to notify
			c.Code == awa.NotNotified && (c.Agent == s.Agent || c.Agent == s.Leader) {
			continue
		}
		seen[key] = true
		e := awa.Event{At: s.At, Kind: awa.EventRaised, Code: c.Code, Node: c.Agent, Why: c.Text}
		st := s.agent(c.Agent)
		n.compare(key, MessageEvent{Event: e, Severity: c.Code.Severity()}, st != nil && st.Node.InMaintenance(s.At))
	}
	for key := range n.open {
		if seen[key] {
			continue
		}
		e := awa.Event{At: s.At, Kind: awa.EventRemoved, NodeID: key.node, Code: key.code, Node: key.name}
		if key.code != "" {
			if undecided(s.agent(key.name), key.code) {
				continue
			}
			e.Kind = awa.EventCleared
		} else if slices.ContainsFunc(s.Nodes, func(st awa.NodeStatus) bool { return st.Node.ID == key.node }) {
			e.Why = "it has another name now"
		}
		seen[key] = true
		n.compare(key, MessageEvent{Event: e, Severity: awa.SeverityOK}, false)
	}
	maps.DeleteFunc(n.changes, func(key subject, _ *change) bool { return !seen[key] })
	n.relyOn(s)
}

// excused returns the event that closes e's problem for the time of a maintenance.
func excused(e MessageEvent) MessageEvent {
	e.Event = awa.Event{At: e.At, Kind: awa.EventMaintenance, NodeID: e.NodeID, Node: e.Node, Code: e.Code}
	e.Severity = awa.SeverityOK
	return e
}

// agent returns the node with the given name, or nil.
func (s *Sweep) agent(name string) *awa.NodeStatus {
	for i := range s.Nodes {
		if s.Nodes[i].Node.Name == name {
			return &s.Nodes[i]
		}
	}
	return nil
}

// eventOf returns an event for the node's current status: e if it still matches, otherwise one built from st.
func eventOf(st *awa.NodeStatus, e awa.Event, now time.Time) MessageEvent {
	flapping := st.Flapping > 0
	if flapping != (e.Kind == awa.EventFlapping) || !flapping && e.Verdict != st.Verdict {
		e = awa.Event{At: st.Since, Kind: awa.EventKind(st.Verdict), Verdict: st.Verdict}
		if e.At.IsZero() {
			e.At = now
		}
		if st.Verdict != awa.Online {
			e.Why = st.Reason(st.Failure())
		}
		if flapping {
			e.Kind = awa.EventFlapping
		}
	}
	e.NodeID, e.Node = st.Node.ID, st.Node.Name
	m := MessageEvent{Event: e, Host: st.Node.Host, Labels: st.Node.Labels, Severity: severityOf(e)}
	if port := st.Node.Port; port != 0 {
		m.Port = &port
	}
	return m
}

// compare updates the change for key by comparing its current state, now, with its open problem. The caller holds
// n.mu.
func (n *Notifier) compare(key subject, now MessageEvent, maintained bool) {
	known, ok := n.open[key]
	over := now.Severity == awa.SeverityOK
	if !ok && (maintained || over && now.Kind != awa.EventRebooted) {
		delete(n.changes, key)
		return
	}
	if maintained && !over {
		now, over = excused(now), true
	}
	c := n.changes[key]
	if ok {
		same := stateOf(known.MessageEvent) == stateOf(now)
		if same && c != nil && c.over() && time.Since(n.since) < 2*settles { // the previous leader may have sent its end
			known.Unsure = true
			n.open[key] = known
		}
		switch {
		case same && !known.Unsure:
			delete(n.changes, key)
			return
		case same:
			now = known.MessageEvent
		case over || known.Severity != awa.SeverityOK: // it is the same problem
			now.Host, now.Port, now.Labels, now.Before = known.Host, known.Port, known.Labels, known.Verdict
			if over && now.Lasted == 0 {
				now.Lasted = awa.Seconds(max(0, now.At.Sub(known.At)))
			}
		}
	}
	if c == nil || stateOf(c.event) != stateOf(now) {
		now.At = now.At.UTC().Truncate(time.Millisecond)
		before := c
		c = &change{subject: key, event: now, since: time.Now(), began: time.Now()}
		if before != nil && !before.over() {
			c.began = before.began
		}
		n.changes[key] = c
	}
	c.sweeps++
}

// relyOn marks changes as sent once the agent on duty must have sent them. The caller holds n.mu.
func (n *Notifier) relyOn(s Sweep) {
	if s.Leader != n.leader || !s.Notified {
		n.leader, n.since = s.Leader, time.Now()
	}
	if s.Leader == "" {
		return
	}
	settled := time.Since(n.since) >= settles
	for key, p := range n.open {
		if p.Own && settled && n.changes[key] == nil && !alone(p.MessageEvent) {
			p.Own = false
			n.open[key] = p
		}
	}
	for _, c := range n.changes {
		since := c.since
		if due := c.began.Add(n.after); !c.over() && due.After(since) {
			since = due
		}
		switch {
		case n.tells(c):
		case settled && time.Since(since) >= settles && c.sweeps > 2*stands && !alone(c.event):
			n.know(c, false)
		case n.lasts(c):
			n.open.doubt(c, false) // all agents may stop before the change settles
		}
	}
}

// alone reports whether only this agent may see the problem: an unreachable node, or a health code without an
// agent.
func alone(e MessageEvent) bool {
	return e.Verdict == awa.Unreachable || e.Node == "" && e.Kind == awa.EventRaised
}

// lasts reports whether c is old enough to be sent. The end of a problem always is. The caller holds n.mu.
func (n *Notifier) lasts(c *change) bool { return c.over() || time.Since(c.began) >= n.after }

// tells reports whether this agent must send c. On duty, it sends every change. Otherwise it sends only the end of
// problems that the leader may not know: its Own problems and, if it is the first online agent other than the
// leader, problems about the leader. The caller holds n.mu.
func (n *Notifier) tells(c *change) bool {
	s := &n.sweep
	_, isCheck := c.code.CheckName() // the leader knows its own checks
	switch {
	case s.Duty || s.Leader == "" || !c.over():
		return s.Duty
	case n.open[c.subject].Own || c.name != s.Leader || isCheck:
		return n.open[c.subject].Own
	}
	i := slices.IndexFunc(s.Nodes, func(st awa.NodeStatus) bool {
		return st.Verdict == awa.Online && st.Node.UID != "" && st.Node.Name != s.Leader
	})
	return i >= 0 && s.Nodes[i].Node.Name == s.Agent
}

// owns reports whether the next leader may not know a change that this agent sends. The caller holds n.mu.
func (n *Notifier) owns(c *change) bool { return n.sweep.Leader != n.sweep.Agent || alone(c.event) }

// know records that users were notified of c. The caller holds n.mu.
func (n *Notifier) know(c *change, own bool) {
	n.open.know(c, own)
	if n.changes[c.subject] == c {
		delete(n.changes, c.subject)
	}
	if n.events[c.node].At.Equal(c.event.At) {
		delete(n.events, c.node)
	}
}

// due returns the changes that this agent must send now. idle is set if it has no changes to send, now or later.
// The caller holds n.mu.
func (n *Notifier) due() (all []*change, idle bool) {
	s, more := n.sweep, false // more: other nodes will be due soon
	idle = true
	for _, c := range n.changes {
		if !n.tells(c) {
			continue
		}
		switch idle = false; {
		case c.sweeps >= stands && n.lasts(c):
			all = append(all, c)
		case c.node != 0 && time.Since(c.began) >= n.after-nearly:
			more = true
		}
	}
	if len(all) > 0 && more && !n.waited {
		n.waited = true
		return nil, false
	}
	n.waited = false
	slices.SortFunc(all, func(a, b *change) int { return compareSubjects(a.subject, b.subject) })
	if i := slices.IndexFunc(all, func(c *change) bool { return c.cluster != s.ClusterName }); i >= 0 {
		old := all[i].cluster // close the problems under the old name first
		all = slices.DeleteFunc(all, func(c *change) bool { return c.cluster != old })
	}
	return all, idle
}

// repeats reports whether a reminder is due. The previous agent on duty sent a message at about the time of the
// newest open problem, so that counts as a run too. The caller holds n.mu.
func (n *Notifier) repeats(now time.Time) bool {
	if !n.sweep.Duty || n.repeat == 0 || now.Sub(n.told) < n.repeat {
		return false
	}
	open := n.open.list(n.sweep.ClusterName)
	return len(open) > 0 && !slices.ContainsFunc(open, func(e MessageEvent) bool { return now.Sub(e.At) < n.repeat })
}

// begin returns the message that is due, or nil, and its changes. idle is set if nothing is waiting to be sent.
func (n *Notifier) begin() (m *Message, changes []*change, idle bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	s, now := n.sweep, time.Now()
	if !s.Duty {
		n.told = time.Time{}
	}
	changes, idle = n.due()
	switch {
	case len(changes) == 0 && !n.repeats(now):
		return nil, nil, idle
	case now.Before(n.next):
		return nil, nil, false
	}
	more := max(0, len(changes)-MaxEvents) // for the next run
	changes = changes[:len(changes)-more]
	events, after, again := []MessageEvent{}, maps.Clone(n.open), false
	for _, c := range changes {
		s.ClusterName = c.cluster
		events = append(events, c.event)
		again = again || n.open[c.subject].Unsure
		after.know(c, false)
		n.open.doubt(c, n.owns(c))
	}
	message := newMessage(s, events, after.list(s.ClusterName))
	message.More, message.Again, message.Repeat = more, again, awa.Seconds(n.repeat)
	return &message, changes, false
}

// end records the result of a run.
func (n *Notifier) end(changes []*change, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err != nil {
		n.next = time.Now().Add(n.pause)
		n.pause = min(2*n.pause, lastPause)
		return
	}
	n.pause = firstPause
	if n.sweep.Duty {
		n.told = time.Now()
	}
	for _, c := range changes {
		n.know(c, n.owns(c))
	}
}
