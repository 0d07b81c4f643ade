package notify

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/events"
)

// A leader that knows no URLs, because it is of an older release, say, leaves those to another agent: to one.
func TestStandIn(t *testing.T) {
	for name, test := range map[string]struct {
		urls [3]bool // which agents know some: the first one leads
		want string  // who notifies people by them
	}{
		"the leader does":           {[3]bool{true, true, true}, "n0"},
		"the others do":             {[3]bool{false, true, true}, "n1"},
		"only the last one does":    {[3]bool{false, false, true}, "n2"},
		"nobody does, and it leads": {[3]bool{}, "n0"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				for i := range 3 { // each agent by itself
					d := NewDispatcher(Agent{UID: fmt.Sprint(i)})
					s := events.Sweep{Leader: "n0", Duty: i == 0}
					for j := range 3 {
						n := awa.Node{Name: fmt.Sprint("n", j), UID: fmt.Sprint(j)}
						s.Nodes = append(s.Nodes, awa.NodeStatus{Node: n, Verdict: awa.Online, Self: &awa.Self{NotifyURLs: test.urls[j]}})
					}
					if got := d.standIn(s, nil); got.Leader != "n0" || got.Duty != (i == 0) {
						t.Errorf("at once %s notifies people", got.Leader)
					}
					time.Sleep(silence) // simulated
					if got := d.standIn(s, nil); got.Leader != test.want || got.Duty != (s.Nodes[i].Node.Name == test.want) {
						t.Errorf("%s notifies people, and n%d does: %t", got.Leader, i, got.Duty)
					}
				}
			})
		})
	}
}

// An agent that hangs delays a message little more than a silent service does, and the next attempt asks another agent.
func TestAskOthers_hangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s events.Sweep
		for _, name := range []string{"hangs", "works"} {
			s.Nodes = append(s.Nodes, awa.NodeStatus{Node: awa.Node{Host: name, UID: name}, Verdict: awa.Online})
		}
		d := NewDispatcher(Agent{Log: slog.New(slog.DiscardHandler), Voters: func() []string { return nil },
			Ask: func(ctx context.Context, addr string, _ awa.Notice) error {
				if addr == s.Nodes[0].Node.Addr() {
					<-ctx.Done()
				}
				return ctx.Err()
			}})
		d.Swept(s)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		began := time.Now()
		err := d.askOthers(ctx, "id", Text{}, "sent")
		if took := time.Since(began); err == nil || took <= sendWithin || took > 20*time.Second {
			t.Errorf("the first attempt ends after %s with %v", took, err)
		}
		if err := d.askOthers(ctx, "id", Text{}, "sent"); err != nil {
			t.Errorf("the second attempt: %v", err)
		}
	})
}
