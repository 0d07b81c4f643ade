package availability

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/pkg/awa"
)

// Client is the part of api.Client that reads records.
type Client interface {
	Record(ctx context.Context, addr string, of uint64, q awa.RecordQuery) (awa.Record, error)
	ClusterStatus(ctx context.Context, addr string, cached bool, nodes ...string) (awa.ClusterStatus, error)
	Events(ctx context.Context, addr string, q awa.EventQuery) (awa.EventSet, error)
}

// Remote reads the records of other agents.
type Remote struct {
	Client Client
	Log    *slog.Logger
}

// Record returns an agent's record, or one that says why it is missing.
func (r Remote) Record(ctx context.Context, agent awa.Node, q awa.RecordQuery) awa.Record {
	record, err := r.Client.Record(ctx, agent.Addr(), 0, q)
	if errors.Is(err, errors.ErrUnsupported) { // Compat: an agent without /v1/record can only send its events.
		record, err = r.recordFromEvents(ctx, agent, q)
	}
	_, isUnreached := errors.AsType[*awa.PingError](err)
	switch {
	case isUnreached, err != nil && ctx.Err() != nil, err == nil && record.AgentID != agent.ID:
		return awa.Record{AgentID: agent.ID, Missing: awa.RowNoAnswer}
	case err != nil:
		r.Log.Info("an agent's record is left out of a report", "agent", agent.Name, "error", err)
		return awa.Record{AgentID: agent.ID, Missing: awa.RecordUnreadable}
	}
	return record
}

// RecordVia is like Record, but lets another agent fetch it.
func (r Remote) RecordVia(ctx context.Context, via, agent awa.Node, q awa.RecordQuery) awa.Record {
	record, err := r.Client.Record(ctx, via.Addr(), agent.ID, q)
	switch {
	case errors.Is(err, errors.ErrUnsupported): // Compat: an agent without /v1/record can't relay the call.
		return r.Record(ctx, agent, q)
	case err != nil, record.AgentID != agent.ID:
		return awa.Record{AgentID: agent.ID, Missing: awa.RowNoAnswer}
	}
	return record
}

// recordFromEvents computes the record of an agent from its events.
func (r Remote) recordFromEvents(ctx context.Context, agent awa.Node, q awa.RecordQuery) (record awa.Record, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readTimeout) // it has answered, and its pages take long
	defer cancel()
	status, err := r.Client.ClusterStatus(ctx, agent.Addr(), true)
	if err != nil {
		return record, err
	}
	own := slices.IndexFunc(status.Nodes, func(n awa.NodeStatus) bool { return n.Node.Name == status.Agent })
	if own < 0 {
		return record, errors.New("it is not on its own node list")
	}
	record.AgentID = status.Nodes[own].Node.ID
	var selected awa.EventQuery
	if q.OwnOnly {
		status.Nodes = status.Nodes[own : own+1]
		selected.Nodes = []string{status.Agent}
	}
	reader := events.NewReader(status.Nodes, time.Now())
	err = reader.AddPages(selected, func(page awa.EventQuery) (awa.EventSet, error) {
		return r.Client.Events(ctx, agent.Addr(), page)
	})
	if err != nil {
		return record, err
	}
	record.Nodes, err = reader.Nodes(events.Period{Since: q.Since, Until: q.Until})
	return record, err
}
