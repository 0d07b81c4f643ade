package server

import (
	"cmp"
	"context"
	"math"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/wire"
	"are-we-alive/pkg/words"
)

// outageBytes is the approximate size of an awa.Downtime or awa.Remark, which a slow client keeps in memory.
const outageBytes = 128

// RecordSource has the agents' records.
type RecordSource interface {
	// Combined returns the combined report. It must limit the work that callers with a check key cause.
	Combined(q awa.AvailabilityQuery) (awa.Availability, error)
	// Record returns this agent's record, or unless of is 0, that of the agent with this id.
	Record(ctx context.Context, of uint64, q awa.RecordQuery) (awa.Record, error)
}

// recordRoutes returns the calls that need a RecordSource.
func recordRoutes(source RecordSource) []route {
	combined := func(h *handler, r *request) error { return h.combined(r, source) }
	record := func(h *handler, r *request) error { return h.record(r, source) }
	return []route{
		{wire.PathCombined, "GET", awa.RoleCheck, ourList, combined},
		{wire.PathRecord, "GET", awa.RoleMember, ourList, record},
	}
}

func (h *handler) combined(r *request, source RecordSource) error {
	q := r.periods()
	outages, err := r.flag("outages")
	if err := cmp.Or(r.err, err); err != nil {
		return err
	}
	q.Outages = outages
	body, err := source.Combined(q)
	if err != nil {
		return err
	}
	nodes := body.Nodes
	body.Nodes = []awa.NodeAvailability{}
	answer := arrayOf(body, nodes, func(n *awa.NodeAvailability) any { return n })
	for _, n := range nodes {
		answer.pins.weight += (len(n.Outages) + len(n.Remarks)) * outageBytes
	}
	return h.answerArray(r.RequestCtx, answer)
}

func (h *handler) record(r *request, source RecordSource) error {
	periods := r.periods()
	of := uint64(r.number("of", "a node's id", 1, math.MaxInt64))
	within := time.Duration(r.number("within_ms", "a time in milliseconds", 1, math.MaxInt32)) * time.Millisecond
	if r.err != nil {
		return r.err
	}
	bounded, cancel := context.WithTimeout(context.Background(), cmp.Or(within, probeTimeout))
	defer cancel()
	q := awa.RecordQuery{Since: periods.Since[0], Until: periods.Until, OwnOnly: r.QueryArgs().Has("own")}
	body, err := source.Record(bounded, of, q)
	if err != nil {
		return err
	}
	nodes := body.Nodes
	body.Nodes = []awa.NodeRecord{}
	return h.answerArray(r.RequestCtx, arrayOf(body, nodes, func(n *awa.NodeRecord) any { return n }))
}

// periods returns the periods of the parameters since and until. Without until, they end now.
func (r *request) periods() awa.AvailabilityQuery {
	q := awa.AvailabilityQuery{Until: cmp.Or(r.timeOf("until", r.arg("until")), time.Now())}
	for _, text := range r.QueryArgs().PeekMulti("since") {
		since := r.timeOf("since", string(text))
		if r.err == nil && (since.Unix() < 0 || !since.Before(q.Until)) {
			r.err = badInput("since=%s must be after 1970 and before until", words.Clip(string(text)))
		}
		q.Since = append(q.Since, since)
	}
	switch {
	case len(q.Since) == 0 || len(q.Since) > awa.MaxAvailabilityPeriods:
		r.err = badInput("give since from 1 to %d times, such as since=24h", awa.MaxAvailabilityPeriods)
	case q.Until.After(time.Unix(0, math.MaxInt64)):
		r.err = badInput("until=%s is too far ahead: check the year", words.Clip(r.arg("until")))
	}
	return q
}
