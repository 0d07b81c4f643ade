package server

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/wire"
	"are-we-alive/pkg/words"
)

// maxEvents is how many events one answer holds.
const maxEvents = 500

// events answers with the recorded events.
func (h *handler) events(r *request) error {
	q := awa.EventQuery{
		After: r.state("after"),
		Limit: min(cmp.Or(r.limit(), maxEvents), maxEvents),
		Nodes: r.nodes(),
		Since: r.timeOf("since", r.arg("since")),
	}
	if r.err != nil {
		return r.err
	}
	var set awa.EventSet
	var err error
	h.withCPUSlot(func() { set, err = h.agent.Events(q) })
	if err != nil {
		return err
	}
	body := wire.EventsBody{Agent: set.Agent, Newest: set.Newest, Through: set.Through, Events: []awa.Event{}}
	return h.answerArray(r.RequestCtx, arrayOf(body, set.Events, func(e *awa.Event) any { return e }))
}

// timeOf returns the time in a parameter's value, which can also be a duration before now. It is zero for "".
func (r *request) timeOf(name, s string) time.Time {
	if ago, err := words.ParseDuration(s); err == nil && ago >= 0 {
		return time.Now().Add(-ago)
	}
	at, err := time.Parse(time.RFC3339, s)
	if s != "" && err != nil {
		r.err = badInput("%s=%s is not a time: use one such as 2026-11-25T18:00:00Z, or how long ago, such as 24h",
			name, words.Clip(s))
	}
	return at
}

// availability answers with the uptime of each node.
func (h *handler) availability(r *request) error {
	var all []awa.NodeUptime
	var err error
	h.withCPUSlot(func() { all, err = h.agent.Availability() })
	if err != nil {
		return err
	}
	body := wire.AvailabilityBody{Agent: r.self.Name, Nodes: []awa.NodeUptime{}}
	return h.answerArray(r.RequestCtx, arrayOf(body, all, func(s *awa.NodeUptime) any { return s }))
}

// outages answers with the uptimes and the last outages of one node.
func (h *handler) outages(r *request) error {
	nodes := r.nodes()
	limit := min(cmp.Or(r.limit(), awa.MaxOutages), awa.MaxOutages)
	if r.err != nil {
		return r.err
	}
	if len(nodes) != 1 {
		return badInput("name one node, such as node=db1")
	}
	var history awa.NodeHistory
	var err error
	h.withCPUSlot(func() { history, err = h.agent.Outages(nodes[0], limit) })
	if err != nil {
		return err
	}
	history.Agent = r.self.Name
	if history.Outages == nil {
		history.Outages = []awa.Outage{}
	}
	return answer(r.RequestCtx, history)
}

// goodbye records that the caller is being stopped.
func (h *handler) goodbye(r *request) error {
	var b wire.GoodbyeBody
	if err := r.readBody(&b, `{"reason":"service"}`); err != nil {
		return err
	}
	if err := (awa.Goodbye{Reason: b.Reason}).Check(); err != nil {
		return badInput("%v", err)
	}
	h.agent.Goodbye(r.from, b.Reason)
	return answer(r.RequestCtx, struct{}{})
}

// exampleNotice is the body of POST /v1/notify.
const exampleNotice = `{"to":"0c6f","title":"web2 is offline"}`

// notifyTimeout limits the time to send a notification for another agent. A slow service can take a minute.
const notifyTimeout = 65 * time.Second

// notify sends a notification on behalf of another agent.
func (h *handler) notify(r *request) error {
	var n awa.Notice
	if err := r.readBody(&n, exampleNotice); err != nil {
		return err
	}
	if err := n.Check(); err != nil {
		return badInput("%v", err)
	}
	within, cancel := context.WithTimeout(context.Background(), notifyTimeout)
	defer cancel()
	if err := h.agent.Notify(within, r.from, n); err != nil {
		return err
	}
	return answer(r.RequestCtx, struct{}{})
}

// sent serves the ledger of a notification channel.
func (h *handler) sent(r *request) error {
	ledger, err := h.agent.Sent(r.arg("channel"))
	if err != nil {
		return err
	}
	return answer(r.RequestCtx, json.RawMessage(ledger))
}
