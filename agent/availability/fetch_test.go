package availability_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"are-we-alive/agent/availability"
	"are-we-alive/pkg/awa"
)

// releasedAgent is the client of agent 2, which can only send its events. It has seen node 1 go offline a minute ago.
type releasedAgent struct{ eventsErr error }

func (releasedAgent) Record(context.Context, string, uint64, awa.RecordQuery) (awa.Record, error) {
	return awa.Record{}, errors.ErrUnsupported
}

func (releasedAgent) ClusterStatus(context.Context, string, bool, ...string) (awa.ClusterStatus, error) {
	nodes := []awa.NodeStatus{{Node: awa.Node{ID: 1}}, {Node: awa.Node{ID: 2, Name: "old"}}}
	return awa.ClusterStatus{Agent: "old", Nodes: nodes}, nil
}

func (a releasedAgent) Events(context.Context, string, awa.EventQuery) (awa.EventSet, error) {
	offline := awa.Event{ID: 1, At: time.Now().Add(-time.Minute), NodeID: 1, Kind: awa.EventOffline, Verdict: awa.Offline}
	return awa.EventSet{Through: 1, Newest: 1, Events: []awa.Event{offline}}, a.eventsErr
}

func TestRemote_ofAReleasedAgent(t *testing.T) {
	q := awa.RecordQuery{Since: time.Now().Add(-time.Hour), Until: time.Now()}
	read := func(id uint64, err error) awa.Record {
		remote := availability.Remote{Client: releasedAgent{err}, Log: slog.New(slog.DiscardHandler)}
		return remote.Record(t.Context(), awa.Node{ID: id}, q)
	}
	if got := read(2, nil); got.Missing != "" || got.Nodes[0].Steps[0].State != awa.RecordedUnplanned {
		t.Errorf("got %+v, want the outage of node 1", got)
	}
	if got := read(2, errors.New("it has no events")); got.Missing != awa.RecordUnreadable {
		t.Errorf("got %+v, want an unreadable record", got)
	}
	if got := read(3, nil); got.Missing != awa.RowNoAnswer {
		t.Errorf("got %+v from another agent at the address, want no answer", got)
	}
}
