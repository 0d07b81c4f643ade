package server

import (
	"context"
	"time"

	"github.com/valyala/fasthttp"

	"are-we-alive/pkg/api/internal/wire"
	"are-we-alive/pkg/awa"
)

// maxEvents is how many events one answer holds.
const maxEvents = 500

// events answers with the recorded events.
func (h *handler) events(ctx *fasthttp.RequestCtx, from awa.Caller) error {
	if err := sameList(h.agent.Self(), from); err != nil {
		return err
	}
	q, err := eventQuery(ctx, time.Now())
	if err != nil {
		return err
	}
	var set awa.EventSet
	h.inTurn(func() { set, err = h.agent.Events(q) })
	if err != nil {
		return err
	}
	body := wire.EventsBody{Agent: set.Agent, Newest: set.Newest, Through: set.Through,
		Events: []awa.Event{}}
	return h.answerArray(ctx, arrayOf(body, set.Events, func(e *awa.Event) any { return e }))
}

// eventQuery reads which events a request wants.
func eventQuery(ctx *fasthttp.RequestCtx, now time.Time) (q awa.EventQuery, err error) {
	if q.After, err = stateArg(ctx, "after"); err != nil {
		return q, err
	}
	if q.Limit, err = limitArg(ctx); err != nil {
		return q, err
	}
	if q.Limit == 0 || q.Limit > maxEvents {
		q.Limit = maxEvents
	}
	if q.Nodes, err = nodeArgs(ctx); err != nil {
		return q, err
	}
	if since := string(ctx.QueryArgs().Peek("since")); since != "" {
		at, err := time.Parse(time.RFC3339, since)
		if err != nil {
			d, span := time.ParseDuration(since)
			if span != nil || d < 0 {
				return q, awa.Faultf(awa.ErrBadInput, "since=%s is not a time: use one such as 2026-11-25T18:00:00Z, or "+
					"how long ago, such as 24h", awa.Clip(since))
			}
			at = now.Add(-d)
		}
		q.Since = at
	}
	return q, nil
}

// availability answers with the share of the time that each node was online.
func (h *handler) availability(ctx *fasthttp.RequestCtx, from awa.Caller) error {
	self := h.agent.Self()
	if err := sameList(self, from); err != nil {
		return err
	}
	var all []awa.NodeShare
	var err error
	h.inTurn(func() { all, err = h.agent.Availability() })
	if err != nil {
		return err
	}
	body := wire.AvailabilityBody{Agent: self.Name, Nodes: []awa.NodeShare{}}
	return h.answerArray(ctx, arrayOf(body, all, func(s *awa.NodeShare) any { return s }))
}

// goodbye records that the caller is being stopped.
func (h *handler) goodbye(ctx *fasthttp.RequestCtx, from awa.Caller) error {
	var b wire.GoodbyeBody
	if err := readBody(ctx, &b, `{"reason":"service"}`); err != nil {
		return err
	}
	if err := agentsOnly(ctx, h.agent.Self(), from); err != nil {
		return err
	}
	if err := (awa.Goodbye{Reason: b.Reason}).Check(); err != nil {
		return awa.Faultf(awa.ErrBadInput, "%v", err)
	}
	h.agent.Goodbye(from, b.Reason)
	return answer(ctx, struct{}{})
}

// exampleNotice is the body of POST /v1/notify.
const exampleNotice = `{"to":"0c6f","title":"web2 is offline"}`

// notifyTimeout limits the time to send a notification for another agent.
const notifyTimeout = 20 * time.Second

// notify sends a notification on behalf of another agent.
func (h *handler) notify(ctx *fasthttp.RequestCtx, from awa.Caller) error {
	var n awa.Notice
	if err := readBody(ctx, &n, exampleNotice); err != nil {
		return err
	}
	if err := agentsOnly(ctx, h.agent.Self(), from); err != nil {
		return err
	}
	if err := n.Check(); err != nil {
		return awa.Faultf(awa.ErrBadInput, "%v", err)
	}
	within, cancel := context.WithTimeout(context.Background(), notifyTimeout)
	defer cancel()
	if err := h.agent.Notify(within, from, n); err != nil {
		return err
	}
	return answer(ctx, struct{}{})
}

// notified is a stub for older agents, which exchange records of sent notifications.
func (h *handler) notified(ctx *fasthttp.RequestCtx, _ awa.Caller) error {
	if ctx.IsPost() {
		return answer(ctx, struct{}{})
	}
	return answer(ctx, map[string][]int{"notified": {}})
}
