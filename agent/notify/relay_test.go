package notify

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/notify/delivery"
	"are-we-alive/pkg/awa"
)

// An agent that hangs ends the attempt, and the next attempt begins with another agent.
func TestAskOthers_hangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s awa.ClusterStatus
		for i, name := range []string{"hangs", "works"} {
			n := awa.Node{ID: uint64(i + 1), Host: name, UID: name}
			s.Nodes = append(s.Nodes, awa.NodeStatus{Node: n, Verdict: awa.Online})
		}
		d := NewDispatcher(Agent{Log: slog.New(slog.DiscardHandler), Clock: time.Now,
			Ask: func(ctx context.Context, addr string, _ awa.Notice) error {
				if addr == s.Nodes[0].Node.Addr() {
					<-ctx.Done()
				}
				return ctx.Err()
			}})
		d.AddSweep(Sweep{Status: s})
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		began := time.Now()
		_, err := d.askOthers(ctx, awa.Notice{To: "id"}, maxRelays, "sent")
		if took := time.Since(began); err == nil || took <= delivery.MaxSend || took > delivery.MaxSend+5*time.Second {
			t.Errorf("the first askOthers ends after %s with %v, want an error just after %s",
				took, err, delivery.MaxSend)
		}
		if _, err := d.askOthers(ctx, awa.Notice{To: "id"}, maxRelays, "sent"); err != nil {
			t.Errorf("the second askOthers: %v, want no error", err)
		}
	})
}
