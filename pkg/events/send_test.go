package events_test

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/events"
)

// slowWay is a Receiver that takes 10 s for a message, and its Memory.
type slowWay struct {
	kept []byte
	told []string
}

func (w *slowWay) Notified(string) ([]byte, error)       { return w.kept, nil }
func (w *slowWay) KeepNotified(_ string, b []byte) error { w.kept = b; return nil }
func (w *slowWay) Check() error                          { return nil }

func (w *slowWay) Tell(ctx context.Context, m events.Message) error {
	select {
	case <-time.After(10 * time.Second):
		w.told = append(w.told, m.Text)
	case <-ctx.Done():
	}
	return ctx.Err()
}

// live runs a leader for span. It sweeps once a second, and in each sweep the first so many of two nodes are offline.
func (w *slowWay) live(t *testing.T, span time.Duration, offline ...int) {
	ctx, cancel := context.WithTimeout(t.Context(), span)
	defer cancel()
	n := events.NewNotifier(w, "", slog.New(slog.DiscardHandler))
	n.SetReceiver(w, 0, 0)
	var sends sync.WaitGroup
	for _, dead := range offline {
		s := events.Sweep{Agent: "leader", Leader: "leader", Duty: true, At: time.Now(), Nodes: []awa.NodeStatus{
			{Node: awa.Node{ID: 1, Name: "n1"}, Verdict: awa.Online},
			{Node: awa.Node{ID: 2, Name: "n2"}, Verdict: awa.Online},
		}}
		for i := range dead {
			s.Nodes[i].Verdict = awa.Offline
		}
		n.Swept(s)
		sends.Go(func() { n.Send(ctx) })
		<-time.After(time.Second)
	}
	sends.Wait()
}

func (w *slowWay) want(t *testing.T, nodes ...string) {
	t.Helper()
	if !slices.EqualFunc(w.told, nodes, func(text, node string) bool { return text[:2] == node }) {
		t.Errorf("the messages are %q, want one for each of %q", w.told, nodes)
	}
}

func TestNotifier_Send(t *testing.T) {
	for name, test := range map[string]func(*testing.T, *slowWay){
		"a change that falls due during a run needs no further sweep": func(t *testing.T, w *slowWay) {
			w.live(t, time.Hour, 1, 1, 2, 2, 2)
			w.want(t, "n1", "n2")
		},
		"a message that a shutdown cuts off is sent after the start": func(t *testing.T, w *slowWay) {
			w.live(t, 5*time.Second, 1, 1, 1)
			w.want(t)
			w.live(t, time.Hour, 1, 1)
			w.want(t, "n1")
		},
		"a message after the last sweep is not repeated after the start": func(t *testing.T, w *slowWay) {
			w.live(t, time.Hour, 1, 1)
			w.live(t, time.Hour, 1, 1)
			w.want(t, "n1")
		},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, &slowWay{}) }) })
	}
}
