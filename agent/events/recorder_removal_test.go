package events_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// A node is removed after an hour in one state. The events of the removal alone must give it the right row for that hour,
// because all earlier events may have expired.
func TestRecordEdits_removalKeepsRow(t *testing.T) {
	const hour = awa.Seconds(time.Hour)
	for name, c := range map[string]struct {
		status      awa.NodeStatus
		maintenance bool
		want        awa.Uptime // zero for no row
	}{
		"online":      {status: awa.NodeStatus{Verdict: awa.Online}, want: awa.Uptime{Watched: hour, Online: hour}},
		"unreachable": {status: awa.NodeStatus{Verdict: awa.Unreachable}, want: awa.Uptime{Watched: hour, Online: hour}},
		"dead":        {status: awa.NodeStatus{Verdict: awa.Offline}, want: awa.Uptime{Watched: hour, Unplanned: hour}},
		"shut down": {status: awa.NodeStatus{Verdict: awa.Offline, Goodbye: &awa.Goodbye{Reason: awa.StopShutdown}},
			want: awa.Uptime{Watched: hour, Planned: hour}},
		"dead under maintenance": {status: awa.NodeStatus{Verdict: awa.Offline}, maintenance: true,
			want: awa.Uptime{Maintenance: hour}},
		"not checked": {status: awa.NodeStatus{Verdict: awa.Unjudged}},
		"flapping":    {status: awa.NodeStatus{Verdict: awa.Online, Flapping: 5}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				fields := `"name":"n1"`
				if c.maintenance {
					fields += fmt.Sprintf(`,"maintenance":%q`, began.Add(2*time.Hour).Format(time.RFC3339))
				}
				l := &list{List: awa.NewList()}
				l.edit(t, awa.Create, "ann", fields)
				s := &fakeStore{}
				log := events.New(s, time.Now, slog.New(slog.DiscardHandler))
				recorder := events.NewRecorder(l, log)
				recorder.Begin("n2")
				recorder.LoadActive()
				sweep := func(n awa.NodeStatus) {
					n.Node = l.Nodes()[0]
					n.Since = began
					recorder.Swept(awa.ClusterStatus{Nodes: []awa.NodeStatus{n}}, nil, time.Hour)
				}
				sweep(awa.NodeStatus{Verdict: awa.Online})
				<-time.After(time.Hour)
				sweep(c.status)
				l.edit(t, awa.Delete, "bob", `"id":1`)
				recorder.RecordEdits()
				ctx, cancel := context.WithCancel(t.Context())
				cancel()
				testaid.NoError(t, log.Run(ctx))

				var kept []awa.Event
				for _, e := range s.all {
					if e.At.After(began) {
						kept = append(kept, e)
					}
				}
				var got awa.Uptime
				for _, row := range uptimesOf(t, events.Period{Since: began, Until: time.Now()}, kept, nil, time.Now()) {
					got = row.Uptimes[0]
				}
				if got != c.want {
					t.Errorf("the row has %+v, want %+v; the events are %+v", got, c.want, kept)
				}
			})
		})
	}
}
