package events_test

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/testaid"
)

func TestRecorder_Swept_recordsALossyPath(t *testing.T) {
	s := &fakeStore{}
	log := events.New(s, time.Now, slog.New(slog.DiscardHandler))
	recorder := events.NewRecorder(&list{List: awa.NewList()}, log)
	recorder.Begin("web1")
	recorder.LoadActive()
	lossy := &awa.Loss{Paths: []awa.LossyPath{{From: "web1", Percent: 16}}}
	for _, loss := range []*awa.Loss{lossy, lossy, {}, {}} {
		nodes := []awa.NodeStatus{{Node: awa.Node{ID: 2, Name: "db1"}, Verdict: awa.Online, Loss: loss}}
		st := awa.ClusterStatus{Nodes: nodes}
		recorder.Swept(st, diagnosis.Diagnose(st, time.Now()), time.Hour)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	testaid.NoError(t, log.Run(ctx))
	var got []awa.EventKind
	for _, e := range s.all {
		if e.Code == awa.PacketLoss {
			got = append(got, e.Kind)
		}
	}
	if want := []awa.EventKind{awa.EventRaised, awa.EventCleared}; !slices.Equal(got, want) {
		t.Errorf("the events are %q, want %q", got, want)
	}
}
