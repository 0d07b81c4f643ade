package api

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net/url"
	"strconv"
	"time"

	"are-we-alive/pkg/api/internal/wire"
	"are-we-alive/pkg/awa"
)

// Events asks an agent for what happened, as that agent saw it. It brings no more than
// MaxEvents, also when the query's limit is 0, and perhaps fewer than there are: anyone who
// wants more asks for what is after EventSet.Through, until that does not grow any more.
func (c *Client) Events(ctx context.Context, addr string, q awa.EventQuery) (set awa.EventSet, err error) {
	if q.Limit <= 0 || q.Limit > MaxEvents {
		q.Limit = MaxEvents
	}
	query := url.Values{"limit": {strconv.Itoa(q.Limit)}, "after": {strconv.FormatUint(q.After, 10)}}
	if len(q.Nodes) > 0 {
		query["node"] = q.Nodes
	}
	if !q.Since.IsZero() {
		query.Set("since", q.Since.UTC().Format(time.RFC3339))
	}
	req := request{path: wire.PathEvents, query: query.Encode(), bound: EventsBound(q.Limit)}
	set, err = ask(ctx, c, addr, req, func(body wire.EventsBody, _ *response) (awa.EventSet, error) {
		set := awa.EventSet(body)
		for i := range set.Events {
			set.Events[i].Why = awa.CleanText(set.Events[i].Why)
			set.Events[i].By = awa.CleanText(set.Events[i].By)
		}
		return set, set.Check(q)
	})
	return set, eventsError(addr, err)
}

// Availability asks an agent for which share of the time each node was online, as that
// agent saw it.
func (c *Client) Availability(ctx context.Context, addr string) (agent string, all []awa.NodeShare, err error) {
	req := request{path: wire.PathAvailability, bound: AvailabilityBound()}
	body, err := ask(ctx, c, addr, req, func(b wire.AvailabilityBody, _ *response) (wire.AvailabilityBody, error) {
		return b, cmp.Or(awa.CheckName(b.Agent), awa.CheckShares(b.Nodes))
	})
	return body.Agent, body.Nodes, eventsError(addr, err)
}

// eventsError explains the refusal of an agent whose release has no events.
func eventsError(addr string, err error) error {
	if errors.Is(err, wire.CodeNotFound) {
		return tooOld(addr, "events")
	}
	return err
}

// Goodbye tells an agent that the caller is being stopped.
func (c *Client) Goodbye(ctx context.Context, addr string, why awa.StopReason) error {
	req := request{method: methodPost, path: wire.PathGoodbye, body: wire.GoodbyeBody{Reason: why}, bound: PushBound()}
	return c.call(ctx, addr, req, taken)
}

// Notify has an agent tell people something, and returns once they were told. An agent of an older release refuses.
func (c *Client) Notify(ctx context.Context, addr string, n awa.Notice) error {
	return c.call(ctx, addr, request{method: methodPost, path: wire.PathNotify, body: n, bound: PushBound()}, taken)
}

// taken reads the answer of an agent that took something in.
func taken(r *response) error {
	if string(bytes.TrimSpace(r.body)) != "{}" {
		return notOurs(errors.New("unexpected reply"))
	}
	return nil
}

// Notified returns nothing.
//
// Deprecated: agents don't tell each other any more what people were notified of.
func (c *Client) Notified(context.Context, string) ([]awa.Notified, error) { return nil, nil }

// SendNotified does nothing.
//
// Deprecated: see Notified.
func (c *Client) SendNotified(context.Context, string, []awa.Notified) error { return nil }
