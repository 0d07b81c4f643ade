package notify

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/agent/notify/delivery"
	"are-we-alive/pkg/awa"
)

// A template can take a channel from every server's file, after which a death is told to nobody. So an agent that loses a
// channel looks whether another agent still has it. If none does, it logs that, and says it on the channel. All servers may
// reload at once, so each names the channel in its ping answers for a while, and only the first of them sends.

const (
	// dropSweeps is after how many sweeps an agent decides. The first may have begun before the reload, and
	// the word of an outbound-only agent takes two more.
	dropSweeps = 4
	// toldSweeps is after how many sweeps the sender stops naming the channel. The others have decided by then.
	toldSweeps = 3 * dropSweeps
	// channelsKey is the storage key of the channels that the agent had last.
	channelsKey = "channels"
)

// knownChannel is what an agent stores about a channel, so that it notices the loss after a restart.
type knownChannel struct {
	ID   string `json:"id"`
	Name string `json:"name"` // without secrets
}

// dropped is a channel that this agent has lost.
type dropped struct {
	knownChannel
	send          sender // nil for a script, and after a restart
	isUnreachable bool
	sweeps        int // since the loss
}

// noteDropped compares the channels that the agent gets with those that it has had. It ignores the loss of those for which
// isMeant is true. Call it before the dispatcher gets the channels.
func (d *Dispatcher) noteDropped(now []knownChannel, isMeant func(id string) bool) {
	before := d.known
	if before == nil {
		stored, _ := d.agent.Store.Notified(channelsKey)
		json.Unmarshal(stored, &before) // without it, only a line of the log is lost
	}
	d.known = append([]knownChannel{}, now...)
	isNoLoss := func(c knownChannel) bool { return slices.Contains(now, c) || isMeant(c.ID) }
	d.mu.Lock()
	d.dropped = slices.DeleteFunc(d.dropped, func(c dropped) bool { return isNoLoss(c.knownChannel) })
	for _, c := range before {
		if isNoLoss(c) {
			continue
		}
		i := slices.IndexFunc(d.notifiers, func(n *notifier) bool { return n.id == c.ID })
		isUnreachable := i >= 0 && d.notifiers[i].service.isUnreachable()
		d.dropped = append(d.dropped, dropped{knownChannel: c, send: d.senders[c.ID], isUnreachable: isUnreachable})
	}
	d.mu.Unlock()
	if slices.Equal(before, now) {
		return
	}
	if err := d.agent.Store.SaveNotified(channelsKey, jsonLine(now)); err != nil {
		d.agent.Log.Debug("can't store which channels there are", "error", err)
	}
}

// droppedIDs returns awa.Self.DroppedChannels. The caller holds d.mu.
func (d *Dispatcher) droppedIDs() (ids []string) {
	for _, c := range d.dropped {
		if c.send != nil && !c.isUnreachable {
			ids = append(ids, c.ID)
		}
	}
	return ids[:min(len(ids), awa.MaxChannels)]
}

// lastWordsDue counts a sweep, logs the channels that no agent has any more, and returns those that this agent must tell.
func (d *Dispatcher) lastWordsDue() (due []dropped) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var kept []dropped
	for _, c := range d.dropped {
		c.sweeps++
		if c.sweeps == dropSweeps {
			if d.channelCounts[c.ID] > 0 || d.view.branchHas(c.ID) {
				continue
			}
			d.agent.Log.Warn("a notification channel is gone, and no agent is known to have it", "channel", c.Name,
				"remedy", "put it back into the configuration, or run awa-agent notify add URL --all")
			if c.send == nil || d.view.anotherTellsDrop(c, d.agent.UID) {
				continue
			}
			due = append(due, c)
		}
		if c.sweeps < toldSweeps {
			kept = append(kept, c)
		}
	}
	d.dropped = kept
	return due
}

// branchHas reports whether an outbound-only agent has a channel.
func (v *view) branchHas(channel string) bool {
	return slices.ContainsFunc(v.Nodes, func(n awa.NodeStatus) bool {
		return isRunningBranch(&n) && slices.ContainsFunc(n.Self.Channels, func(c awa.Channel) bool { return c.ID == channel })
	})
}

// anotherTellsDrop reports whether an agent with a lower id, or any if this agent can't reach the service, has
// dropped a channel too.
func (v *view) anotherTellsDrop(c dropped, own string) bool {
	me := v.Node(v.Agent)
	for i := range v.Nodes {
		n := &v.Nodes[i]
		isKnown := n.Node.UID != own && (hasAnswered(n) || isRunningBranch(n))
		if isKnown && slices.Contains(n.Self.DroppedChannels, c.ID) && (c.isUnreachable || me == nil || n.Node.ID < me.Node.ID) {
			return true
		}
	}
	return false
}

// sendLastWords tells a channel that it gets no more alarms. It tries for about a minute.
func (d *Dispatcher) sendLastWords(ctx context.Context, c dropped) {
	const attempts = 3
	v, _ := d.latest()
	text := delivery.Text{Title: "This URL gets no more alarms",
		Body: v.Agent + " has reloaded its configuration without it, and no other server is known to have it.\n" +
			"If you still need it, give it to the whole cluster with awa-agent notify add URL --all"}
	scheme, _, _ := strings.Cut(c.Name, ":") // c.Name is the URL without its secrets
	record := d.recorderFor(c.ID, c.Name, scheme)
	send := func() error {
		err := c.send(ctx, text)
		record(Attempt{Headline: text.Title}, err)
		return err
	}
	err := send()
	for attempt := 1; err != nil && attempt < attempts; attempt++ {
		select {
		case <-time.After(time.Duration(attempt) * minPause):
			err = send()
		case <-ctx.Done():
			return
		}
	}
	if err != nil {
		d.agent.Log.Warn("can't tell a channel that it is gone", "error", err)
	}
}
