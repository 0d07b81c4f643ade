package notify

import (
	"context"
	"errors"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/events"
)

// An agent that can't reach a service asks other agents in turn to send the notification. It passes only the URL's
// id, because every agent has the URL in its configuration. Older agents refuse, and the next agent is asked.
//
// A slow service may deliver a message even though the request failed. An attempt therefore stops after the first
// agent that was slow to fail.

const (
	// deputies is how many agents one attempt asks. The next attempt continues with the following agents.
	deputies = 5
	// askWithin is how long an agent may take to send a message for this one, including the wait for the service.
	askWithin = sendWithin + 3*time.Second
	// slow is the time after which a failed request is assumed to have waited for the service.
	slow = 5 * time.Second
	// maxNotices is how many messages an agent passes on for others within noticeSpan.
	maxNotices, noticeSpan = 20, time.Minute
)

// errNoDeputy is returned when no other agent could send the message.
var errNoDeputy = errors.New("no other agent can send it either")

// askOthers asks other agents to send a notification or call the heartbeat URL, and logs did on success. It starts
// with the agent that succeeded last.
func (d *Dispatcher) askOthers(ctx context.Context, id string, text Text, did string) error {
	d.mu.Lock()
	nodes := d.sweep.Nodes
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
		asking, cancel := context.WithTimeout(ctx, askWithin)
		err := d.agent.Ask(asking, n.Addr(), awa.Notice{To: id, Title: text.Title, Body: text.Body})
		cancel()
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

// silence is how long the leader may lack notify URLs before another agent takes over sending to them.
const silence = 30 * time.Second

// standIn returns s adjusted for the URL notifiers. If the leader has no URLs, because of its version or
// configuration, the first agent that has URLs is on duty. In a long list that must be a voter, because all agents
// watch the voters and so choose the same agent. The caller holds d.mu.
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

// admit counts a message for another agent. It returns the sender for the URL with the given id, or nil if that is
// not configured, and reports whether the message is within the rate limit.
func (d *Dispatcher) admit(id string) (send sender, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.noticed) >= noticeSpan {
		d.noticed, d.notices = time.Now(), 0
	}
	if send = d.senders[id]; send != nil {
		d.notices++
	}
	return send, d.notices <= maxNotices
}

// PassOn sends a notice for an agent that can't reach the service. own is this agent's name. All errors are
// awa.ErrNotReachable.
func (d *Dispatcher) PassOn(ctx context.Context, own string, n awa.Notice) error {
	send, ok := d.admit(n.To)
	switch {
	case send == nil:
		return awa.Faultf(awa.ErrNotReachable, "the configuration of %s has no such entry in notify: give all agents the same",
			own)
	case !ok:
		return awa.Faultf(awa.ErrNotReachable, "%s has passed on %d messages within %s: wait", own, maxNotices, noticeSpan)
	}
	if err := send(ctx, Text{Title: n.Title, Body: n.Body}); err != nil {
		return awa.Faultf(awa.ErrNotReachable, "%v", err)
	}
	return nil
}
