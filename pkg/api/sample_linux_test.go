package api

import (
	"io"
	"net"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/socket"
)

// test/faults has the pings that lose packets, because that needs a firewall.
func TestClient_StartSample(t *testing.T) {
	p := newPeer(t, func(conn net.Conn, _ int) {
		for range 2 {
			if !readRequest(conn) {
				return
			}
			io.WriteString(conn, pingAnswer)
		}
		conn.(*net.TCPConn).CloseWrite()
	})
	c := newClient(t)
	for _, step := range []struct {
		name        string
		wantSamples int
	}{
		{"a new connection", 0},
		{"a kept connection", 1},
		{"a kept connection that the agent has closed", 0},
	} {
		samples := make(chan bool, 2)
		ended := make(chan error)
		sample := func(lost bool) { samples <- lost }
		c.StartSample(t.Context(), p.addr, &socket.Attempt{}, awa.LossReport{}, sample,
			func(_ awa.Self, err error) { ended <- err })
		err := <-ended
		if err != nil || len(samples) != step.wantSamples {
			t.Fatalf("%s: %d samples and the error %v, want %d and none", step.name, len(samples), err, step.wantSamples)
		}
		if step.wantSamples > 0 && <-samples {
			t.Errorf("%s: the sample is lost", step.name)
		}
	}
}
