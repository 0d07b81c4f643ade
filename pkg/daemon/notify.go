package daemon

import (
	"context"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/handler"
	"are-we-alive/pkg/health"
	"are-we-alive/pkg/notify"
	"are-we-alive/pkg/watch"
)

// SetOnEvent has another program run when something happens, "" for none, and again after some time while something is
// wrong, 0 for never.
func (d *Daemon) SetOnEvent(program string, repeat time.Duration) {
	if program == "" {
		d.notify.remove(onEvent)
		return
	}
	d.notify.set(onEvent, handler.Program{Path: program, Log: d.log}, repeat, 0)
}

// SetNotify has these told from now on, and nobody else except the on_event program. heartbeat is called while this agent
// leads and works; the zero URL is none.
func (d *Daemon) SetNotify(targets []notify.Target, heartbeat notify.URL) {
	d.heartbeat.Store(&heartbeat)
	senders := map[string]sender{heartbeat.ID(): func(ctx context.Context, _ notify.Text) error { return heartbeat.Call(ctx) }}
	for _, t := range targets {
		id, to := t.URL.ID(), notify.NewReceiver(t)
		to.Others = func(ctx context.Context, text notify.Text) error {
			return d.askOthers(ctx, id, text, "another agent has told people, since this one can't reach the service")
		}
		senders[id] = to.Sender.Send
		d.notify.set(id, to, t.Repeat, t.After)
	}
	for _, way := range d.notify.ways() {
		if way != onEvent && senders[way] == nil {
			d.notify.remove(way)
		}
	}
	d.notify.setSenders(senders)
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
	conditions := d.agent.health(result).Facts() // a message is read when all may have changed: it holds no last resort
	d.history.swept(result, conditions)
	s := handler.Sweep{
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
	d.notify.Swept(s, d.standIn(s))
	d.beat(s)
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
	return awa.Condition{Code: awa.NotNotified, Agent: own, Text: own + " can't notify people: " + trouble}
}
