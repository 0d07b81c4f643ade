package api

import (
	"testing"

	"are-we-alive/pkg/api/internal/wire"
	"are-we-alive/pkg/awa"
)

// Reused headers must follow every change of the caller, the host and the loss report.
func TestClient_encodePing(t *testing.T) {
	caller := awa.Caller{UID: awa.NewUID()}
	c := NewClient(ClientConfig{Caller: func() awa.Caller { return caller }})
	for _, step := range []struct {
		host    string
		state   uint64
		ownLink bool
	}{{"a:1", 1, false}, {"b:1", 1, false}, {"b:1", 2, false}, {"b:1", 2, true}, {"b:1", 2, false}} {
		caller.State = step.state
		req := request{path: wire.PathPing, report: awa.LossReport{OwnLink: step.ownLink}}
		reporting := caller
		reporting.Loss = req.report
		want, _ := encodeFrom(nil, reporting, step.host, req)
		if got, err := c.encode(nil, step.host, req); err != nil || string(got) != string(want) {
			t.Errorf("%+v: got %q (%v), want %q", step, got, err, want)
		}
	}
}
