package notify

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"are-we-alive/agent/notify/delivery"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestHeartbeat_lastingFailureWarns(t *testing.T) {
	const unknown = "OK (not found)"
	var answer atomic.Value
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, answer.Load().(string))
	}))
	defer server.Close()
	url, err := delivery.ParseURL(server.URL)
	testaid.NoError(t, err)
	d := NewDispatcher(Agent{UID: "b", Store: &memory{}, Log: slog.New(slog.DiscardHandler), Clock: time.Now,
		Ask: func(context.Context, string, awa.Notice) error { return nil }})
	d.Set(Settings{Heartbeat: url})
	other := &awa.Self{UID: "a"} // a released agent
	isolated := false
	pass := func(what string, minutes int, body string, want bool) {
		t.Helper()
		answer.Store(body)
		d.AddSweep(Sweep{Status: awa.ClusterStatus{Agent: "b", Isolated: isolated, Nodes: []awa.NodeStatus{
			{Node: awa.Node{ID: 1, Name: "a", UID: "a"}, Verdict: awa.Online, Self: other},
			{Node: awa.Node{ID: 2, Name: "b", UID: "b"}, Verdict: awa.Online}}}})
		for range minutes {
			d.lastBeat = d.lastBeat.Add(-beatEvery)
			if url, due := d.beatDue(); due {
				d.beat(t.Context(), url)
			}
		}
		var self awa.Self
		d.Describe(&self)
		if slices.Contains(self.Health, awa.NotNotified) != want || (d.Trouble() != "") != want {
			t.Errorf("%s: Describe gives %v and Trouble %q, want a warning: %t", what, self.Health, d.Trouble(), want)
		}
	}
	pass("healthy", 5, "OK", false)
	pass("two failures", 2, unknown, false)
	pass("the third failure", 1, unknown, true)
	pass("recovered", 1, "OK", false)
	isolated = true
	pass("cut off", 5, unknown, false)
	isolated = false
	pass("failing again", 3, unknown, true)
	d.Set(Settings{})
	pass("removed", 0, unknown, false)
	d.Set(Settings{Heartbeat: url})
	pass("added", 3, unknown, true)
	other = &awa.Self{UID: "a", Channels: []awa.Channel{{ID: url.ID()}}}
	pass("off duty", 1, unknown, false)
}
