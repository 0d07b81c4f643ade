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

// subject is what a problem is of: a node or a health code. For people it is another one under another name.
type subject struct {
	cluster string // its name
	node    uint64 // 0 of a health code
	code    awa.HealthCode
	name    string // of the node, or of the agent that the code is of
}

func compareSubjects(a, b subject) int {
	return cmp.Or(cmp.Compare(a.node, b.node), cmp.Compare(a.code, b.code), strings.Compare(a.name, b.name))
}

// problem is a problem that people know of, as it was raised. One under maintenance has the severity ok. Its JSON is
// that of the Memory.
type problem struct {
	MessageEvent
	Cluster string `json:"cluster_name,omitempty"`
	// Unsure is set while people may know of the problem, or of its end, and may not.
	Unsure bool `json:"unsure,omitempty"`
	// Own is set when this agent told it, and the leader may not know of it.
	Own bool `json:"own,omitempty"`
}

// problems are those that people know of.
type problems map[subject]problem

func (all problems) encode() []byte {
	b, err := json.Marshal(slices.Collect(maps.Values(all)))
	if err != nil {
		panic(err) // it has nothing that JSON can't have
	}
	return b
}

func (all problems) decode(b []byte) error {
	var list []problem
	err := json.Unmarshal(b, &list)
	for _, p := range list {
		all[subject{p.Cluster, p.NodeID, p.Code, p.Node}] = p
	}
	return err
}

// know notes that people know of a change.
func (all problems) know(c *change, own bool) {
	delete(all, c.subject)
	if !c.over() || c.event.Kind == awa.EventMaintenance {
		all[c.subject] = problem{MessageEvent: c.event, Cluster: c.cluster, Own: own}
	}
}

// doubt notes that people may know of a change, and may not. It reports whether that is new.
func (all problems) doubt(c *change, own bool) bool {
	p, ok := all[c.subject]
	if !ok && c.over() || p.Unsure && (p.Own || !own) {
		return false
	}
	if !ok {
		p = problem{MessageEvent: c.event, Cluster: c.cluster}
	}
	p.Unsure, p.Own = true, p.Own || own
	all[c.subject] = p
	return true
}

// list returns those that last, in a cluster of that name.
func (all problems) list(cluster string) []MessageEvent {
	events := []MessageEvent{}
	for _, key := range slices.SortedFunc(maps.Keys(all), compareSubjects) {
		if p := all[key]; key.cluster == cluster && p.Severity != awa.SeverityOK {
			events = append(events, p.MessageEvent)
		}
	}
	return events
}

// change is how something differs from what people know of it.
type change struct {
	subject
	event  MessageEvent // that tells them
	sweeps int          // for which it has held
	since  time.Time
	began  time.Time // since when something has been wrong, whatever it was
}

func (c *change) over() bool { return c.event.Severity == awa.SeverityOK }

// stateOf is what matters of an event: two with the same state need not both be told.
func stateOf(e MessageEvent) string {
	if e.Kind == awa.EventFlapping || e.Verdict == "" {
		return string(e.Kind) + checkState(e.Code, e.Why)
	}
	return string(e.Verdict)
}

// follow takes in the states of a sweep. The caller holds n.mu.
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
		if _, known := n.open[key]; well && !known && !news {
			continue
		}
		seen[key] = true
		if !well && st.Goodbye.Restarting(s.At) { // nothing is wrong so far
			delete(n.changes, key)
			continue
		}
		now := eventOf(st, e, s.At)
		if _, ok := st.Node.UntilOnline(); ok && !well {
			n.expectBack(key, now)
		}
		n.compare(key, now, st.Node.InMaintenance(s.At))
		if well && n.changes[key] == nil && e.Verdict == awa.Online {
			delete(n.events, key.node)
		}
	}
	for _, c := range s.Conditions {
		key := subject{s.ClusterName, 0, c.Code, c.Agent}
		if seen[key] || c.Code.Severity() == awa.SeverityOK || // the agent on duty says itself that it can again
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

// expectBack has people told of the return of a node that went away under a maintenance that lasts until then. The
// caller holds n.mu.
func (n *Notifier) expectBack(key subject, now MessageEvent) {
	if _, known := n.open[key]; known {
		return
	}
	now.Event = awa.Event{At: now.At, Kind: awa.EventMaintenance, NodeID: now.NodeID, Node: now.Node}
	now.Severity = awa.SeverityOK
	n.open[key], n.unkept = problem{MessageEvent: now, Cluster: key.cluster}, true
}

// agent returns the node of a name, nil for none.
func (s *Sweep) agent(name string) *awa.NodeStatus {
	for i := range s.Nodes {
		if s.Nodes[i].Node.Name == name {
			return &s.Nodes[i]
		}
	}
	return nil
}

// eventOf is the event that says how a node is: the last one, or otherwise what the sweep says itself.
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

// compare notes whether something differs from what people know of it. now says how it is. The caller holds n.mu.
func (n *Notifier) compare(key subject, now MessageEvent, maintained bool) {
	known, ok := n.open[key]
	over := now.Severity == awa.SeverityOK
	if !ok && (maintained || over && now.Kind != awa.EventRebooted) {
		delete(n.changes, key)
		return
	}
	if maintained && !over {
		now.Event = awa.Event{At: now.At, Kind: awa.EventMaintenance, NodeID: now.NodeID, Node: now.Node, Code: now.Code}
		now.Severity, over = awa.SeverityOK, true
	}
	c := n.changes[key]
	if ok {
		same := stateOf(known.MessageEvent) == stateOf(now)
		if same && c != nil && c.over() && time.Since(n.since) < 2*settles { // who was on duty before may have told that end
			known.Unsure, n.unkept = true, true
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

// relyOn notes what another agent has told people, once it must have done so. The caller holds n.mu.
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
			p.Own, n.unkept = false, true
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
		case n.lasts(c) && n.open.doubt(c, false):
			n.unkept = true // all agents may end before the minute does
		}
	}
}

// alone reports whether other agents may not see a problem: that this one can't reach a node, or a code of no agent.
func alone(e MessageEvent) bool {
	return e.Verdict == awa.Unreachable || e.Node == "" && e.Kind == awa.EventRaised
}

// lasts reports whether a change is old enough to be told. What is over always is. The caller holds n.mu.
func (n *Notifier) lasts(c *change) bool { return c.over() || time.Since(c.began) >= n.after }

// tells reports whether this agent has to tell people of a change: of each while it is on duty, and otherwise of the end of
// what the leader may not know of. That is what this agent told without it, and, for the first agent besides the leader,
// what people know of the leader. The caller holds n.mu.
func (n *Notifier) tells(c *change) bool {
	s := &n.sweep
	_, isCheck := c.code.CheckName() // the leader knows its own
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

// owns reports whether the next leader may not know of a change that this agent tells. The caller holds n.mu.
func (n *Notifier) owns(c *change) bool { return n.sweep.Leader != n.sweep.Agent || alone(c.event) }

// know notes that people know of a change. The caller holds n.mu.
func (n *Notifier) know(c *change, own bool) {
	n.open.know(c, own)
	n.unkept = true
	if n.changes[c.subject] == c {
		delete(n.changes, c.subject)
	}
	if n.events[c.node].At.Equal(c.event.At) {
		delete(n.events, c.node)
	}
}

// due returns the changes that this agent has to tell now. idle is set when there are none, not even new ones. The
// caller holds n.mu.
func (n *Notifier) due() (all []*change, idle bool) {
	s, more := n.sweep, false // nodes are just changing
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
		old := all[i].cluster // whose problems end first
		all = slices.DeleteFunc(all, func(c *change) bool { return c.cluster != old })
	}
	return all, idle
}

// lastOpen returns how long ago the youngest problem that lasts began, -1 for none. The agent on duty before has told it
// then. The caller holds n.mu.
func (n *Notifier) lastOpen(cluster string, now time.Time) (ago time.Duration) {
	ago = -1
	for key, p := range n.open {
		if since := now.Sub(p.At); key.cluster == cluster && p.Severity != awa.SeverityOK && (ago < 0 || since < ago) {
			ago = max(0, since)
		}
	}
	return ago
}

// begin returns the message of a run that is due, nil for none, and its changes. idle is set when there is nothing to
// tell at all.
func (n *Notifier) begin() (m *Message, changes []*change, idle bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	s, now := n.sweep, time.Now()
	if !s.Duty {
		n.told = time.Time{}
	}
	changes, idle = n.due()
	repeats := s.Duty && n.repeat > 0 && now.Sub(n.told) >= n.repeat && n.lastOpen(s.ClusterName, now) >= n.repeat
	switch {
	case len(changes) == 0 && !repeats:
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
		n.unkept = true
	}
	message := newMessage(s, events, after.list(s.ClusterName))
	message.More, message.Again, message.Repeat = more, again, awa.Seconds(n.repeat)
	return &message, changes, false
}

// end takes in how a run ended.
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
