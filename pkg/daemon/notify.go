package daemon

import (
	"context"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/events"
	"are-we-alive/pkg/health"
	"are-we-alive/pkg/notify"
	"are-we-alive/pkg/watch"
)

// SetOnEvent replaces the on_event program, see notify.Dispatcher.
func (d *Daemon) SetOnEvent(program string, repeat time.Duration) {
	d.notify.SetOnEvent(program, repeat)
}

// SetNotify replaces those who are notified by URLs, see notify.Dispatcher.
func (d *Daemon) SetNotify(targets []notify.Target, heartbeat notify.URL) {
	d.notify.SetNotify(targets, heartbeat)
}

// Notify implements server.Agent.
func (a *agent) Notify(ctx context.Context, from awa.Caller, n awa.Notice) error {
	if _, listed := a.store.Agent(from.UID); !listed {
		return awa.Faultf(awa.ErrBadInput, "only agents on the node list can send notifications")
	}
	return a.notify.PassOn(ctx, a.listedName(), n)
}

// happened takes in what the sweeps found.
func (d *Daemon) happened(all []awa.Event) {
	d.agent.events.Add(all...)
	d.notify.Add(all)
}

// swept takes in a background sweep. What must stand for two of them must do so for as long in any
// cluster.
func (d *Daemon) swept(result watch.Result) {
	if result.Interim {
		return
	}
	result.Nodes = d.agent.current(result.Nodes, result)
	conditions := d.agent.health(result).Facts() // a message is read when all may have changed: it has no last resort
	d.history.Swept(result.Nodes, conditions)
	s := events.Sweep{
		Cluster: d.store.Meta().Cluster, ClusterName: d.store.ClusterName(),
		Agent: d.agent.listedName(), Isolated: result.Isolated, Duty: d.onDuty(result),
		At: d.cfg.Clock(), Nodes: result.Nodes, Conditions: conditions,
	}
	if leader := d.replica.Leader(); leader != "" {
		for _, n := range result.Nodes {
			if n.Node.UID == leader && n.Verdict == awa.Online && n.Self != nil {
				s.Leader, s.Notified = n.Node.Name, n.Self.Notifies
			}
		}
	}
	d.notify.Swept(s)
}

// onDuty reports whether this agent is the one that notifies people: the leader, or without
// one for a while the online agent with the lowest id. One that is cut off leaves that to the others.
func (d *Daemon) onDuty(result watch.Result) bool {
	own := d.store.Meta().UID
	if leader := d.replica.Leader(); leader != "" || d.replica.Leaderless() <= health.ElectionMost {
		return leader == own
	}
	if result.Isolated && !health.LastAlive(own, result.Nodes) {
		return false
	}
	for _, n := range result.Nodes {
		if n.Verdict == awa.Online && n.Node.UID != "" {
			return n.Node.UID == own
		}
	}
	return false
}

// notNotified says that this agent can't notify people, if so.
func (a *agent) notNotified() awa.Condition {
	trouble, _ := a.notify.Trouble()
	if trouble == "" {
		return awa.Condition{}
	}
	own := a.listedName()
	return awa.Condition{Code: awa.NotNotified, Agent: own, Text: own + " can't send notifications: " + trouble}
}
