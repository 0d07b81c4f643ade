package notify

import (
	"context"
	"slices"
	"time"

	"are-we-alive/agent/notify/delivery"
	"are-we-alive/pkg/awa"
)

// beatEvery is how often the agent on duty calls the heartbeat URL.
const beatEvery = time.Minute

// An external monitor raises an alarm when the calls stop: if no agent is on duty, sweeps hang, or notifications
// fail.

// beatDue returns the heartbeat URL, and reports whether to call it now.
func (d *Dispatcher) beatDue() (url delivery.URL, due bool) {
	d.mu.Lock()
	url = d.heartbeat
	due = !url.IsZero() && time.Since(d.lastBeat) >= beatEvery
	d.mu.Unlock()
	v, known := d.latest()
	if !due || d.Trouble() != "" || othersFail(v) {
		return url, false
	}
	if !newTeam(v, known, d.agent.UID, url.ID()).onDuty() {
		return url, false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lastBeat = time.Now()
	return url, true
}

// othersFail reports whether an agent has messages that it fails to deliver. It may serve a channel that this agent
// lacks.
func othersFail(v *view) bool {
	fails := func(c awa.Channel) bool { return c.State == awa.ChannelFailing }
	return slices.ContainsFunc(v.Nodes, func(n awa.NodeStatus) bool {
		return n.Verdict == awa.Online && n.Self != nil && slices.ContainsFunc(n.Self.Channels, fails)
	})
}

// beat calls the heartbeat URL. If that fails, it asks another agent to call it.
func (d *Dispatcher) beat(ctx context.Context, url delivery.URL) {
	const successText = "can't reach the heartbeat_url: another agent called it"
	err := url.Call(ctx, d.agent.Dial)
	fails := false
	if err != nil && ctx.Err() == nil {
		othersErr := d.askOthers(ctx, awa.Notice{To: url.ID(), Title: "heartbeat"}, successText)
		fails = othersErr != nil
	}
	failedBefore := d.beatFails.Swap(fails)
	if fails && !failedBefore {
		d.agent.Log.Warn("can't call the heartbeat_url", "error", err)
	}
}
