package notify

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/events"
)

// An agent that can't reach a service asks others to tell people, one after the other, with the id of the URL. The URL
// itself is in the configuration of each. Agents of an older release refuse, and the next one is asked.
//
// A service that is slow may have told people although the attempt failed. So an attempt ends with the first agent that
// had to wait for it.

const (
	// deputies is how many agents are asked at each attempt. The next attempt asks the next ones.
	deputies = 5
	// slow is how long an agent that can't reach the service takes at least when it had to wait for that.
	slow = 5 * time.Second
	// maxNotices is how many messages an agent passes on for others within noticeSpan.
	maxNotices, noticeSpan = 20, time.Minute
)

// errNoDeputy is the end of an attempt that nobody else could help with.
var errNoDeputy = errors.New("no other agent can send it either")

// askOthers has another agent tell people, or call the heartbeat URL, and logs that it did. It begins with the one that
// could last time.
func (d *Dispatcher) askOthers(ctx context.Context, id string, text Text, did string) error {
	d.mu.Lock()
	nodes := d.nodes
	d.mu.Unlock()
	var online []awa.Node
	for _, st := range nodes {
		if st.Verdict == awa.Online && st.Node.UID != "" && st.Node.UID != d.agent.UID {
			online = append(online, st.Node)
		}
	}
	for range min(deputies, len(online)) {
		n := online[int(d.deputy.Load())%len(online)]
		began := time.Now()
		err := d.agent.Ask(ctx, n.Addr(), awa.Notice{To: id, Title: text.Title, Body: text.Body})
		if err == nil {
			if _, ok := d.asked.Allow(did); ok {
				d.agent.Log.Info(did, "agent", n.Name)
			}
			return nil
		}
		d.agent.Log.Debug("another agent can't send the notification", "agent", n.Name, "error", err)
		d.deputy.Add(1)
		if ctx.Err() != nil || time.Since(began) >= slow {
			break
		}
	}
	return errNoDeputy
}

// silence is for how long a leader may know no URLs before another agent notifies people by them.
const silence = 30 * time.Second

// standIn is a sweep for those who are notified by URLs. A leader of an older release knows no URLs, nor does one whose
// configuration has none. Then the first agent that does is on duty, as all agents see it: in a long list one of the
// voters, which everybody watches. The caller holds d.mu.
func (d *Dispatcher) standIn(s events.Sweep, voters []string) events.Sweep {
	has := func(n awa.NodeStatus) bool { return n.Verdict == awa.Online && n.Self != nil && n.Self.NotifyURLs }
	leader := slices.IndexFunc(s.Nodes, func(n awa.NodeStatus) bool { return n.Node.Name == s.Leader })
	if leader < 0 || has(s.Nodes[leader]) {
		d.silent = time.Time{}
		return s
	}
	if d.silent.IsZero() {
		d.silent = time.Now()
	}
	if time.Since(d.silent) < silence {
		return s
	}
	all := awa.CountAgents(s.Nodes) <= awa.WatchAllMost
	for _, n := range s.Nodes {
		if has(n) && (all || slices.Contains(voters, n.Node.UID)) {
			s.Duty, s.Leader, s.Notified = n.Node.UID == d.agent.UID, n.Node.Name, n.Self.Notifies
			break
		}
	}
	return s
}

// notices counts what an agent has passed on for others. It is safe for concurrent use.
type notices struct {
	mu    sync.Mutex
	since time.Time
	count int
}

// allow reports whether one more may be passed on now.
func (n *notices) allow() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(n.since) >= noticeSpan {
		n.since, n.count = time.Now(), 0
	}
	n.count++
	return n.count <= maxNotices
}

// PassOn sends a text for another agent, which can't reach the service. own is this agent's name. Its errors are
// awa.ErrNotReachable.
func (d *Dispatcher) PassOn(ctx context.Context, own string, n awa.Notice) error {
	send := d.sender(n.To)
	switch {
	case send == nil:
		return awa.Faultf(awa.ErrNotReachable, "the configuration of %s has no such entry in notify: give all agents the same",
			own)
	case !d.notices.allow():
		return awa.Faultf(awa.ErrNotReachable, "%s has passed on %d messages within %s: wait", own, maxNotices, noticeSpan)
	}
	if err := send(ctx, Text{Title: n.Title, Body: n.Body}); err != nil {
		return awa.Faultf(awa.ErrNotReachable, "%v", err)
	}
	return nil
}
