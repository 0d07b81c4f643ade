package notify_test

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/notify"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// pair is the dispatchers of n1 and n2, whose sweeps a test makes by hand. It is also their channel, and a disk that
// keeps nothing.
type pair struct {
	agents map[string]*notify.Dispatcher
	sent   []string
}

func newPair(t *testing.T) *pair {
	p := &pair{agents: map[string]*notify.Dispatcher{}}
	for name, other := range map[string]string{"n1": "n2", "n2": "n1"} {
		fetch := func(_ context.Context, _, channel string) ([]byte, error) {
			ledger, _ := p.agents[other].Sent(channel)
			return ledger, nil
		}
		log := slog.New(slog.DiscardHandler)
		d := notify.NewDispatcher(notify.Agent{UID: name, Store: p, Fetch: fetch, Clock: time.Now, Log: log})
		d.SetChannels([]notify.Channel{{ID: "phone", To: p}})
		p.agents[name] = d
		go d.Run(t.Context())
	}
	return p
}

func (*pair) Notified(string) ([]byte, error)   { return nil, nil }
func (*pair) SaveNotified(string, []byte) error { return nil }
func (*pair) Check() error                      { return nil }
func (*pair) Reach(context.Context) error       { return nil }

func (p *pair) Tell(_ context.Context, m notify.Message) error {
	p.sent = append(p.sent, m.Agent+": "+m.Title)
	return nil
}

// endSweep hands an agent the result of a sweep with a verdict on db1, and lets a second pass.
func (p *pair) endSweep(agent, leader string, began time.Time, verdict awa.Verdict) {
	st := awa.ClusterStatus{Agent: agent, Leader: leader, SweptAt: began}
	for i, name := range []string{"n1", "n2"} {
		self := &awa.Self{UID: name, Leader: leader}
		p.agents[name].Describe(self)
		node := awa.Node{ID: uint64(i + 1), Name: name, UID: name}
		st.Nodes = append(st.Nodes, awa.NodeStatus{Node: node, Verdict: awa.Online, Self: self})
	}
	st.Nodes = append(st.Nodes, awa.NodeStatus{Node: awa.Node{ID: 3, Name: "db1"}.WithPing(), Verdict: verdict})
	p.agents[agent].Swept(notify.Sweep{Status: st, Findings: diagnosis.Diagnose(st, time.Now()), Interval: time.Second})
	synctest.Wait()
	<-time.After(time.Second)
}

// During one slow sweep of n2, which has become the leader, a node returns and n1 ends its alarm.
func TestSlowSweep_doesNotRaiseAnEndedAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		for _, leader := range []string{"n1", "n1", "n1", "n1", "n2"} {
			p.endSweep("n1", leader, time.Now(), awa.Offline)
			p.endSweep("n2", leader, time.Now(), awa.Offline)
		}
		began := time.Now()
		for range 6 {
			p.endSweep("n1", "n2", time.Now(), awa.Online)
		}
		p.endSweep("n2", "n2", began, awa.Offline)
		p.endSweep("n2", "n2", time.Now(), awa.Online)
		if want := []string{"n1: db1 is offline", "n1: db1 is back"}; !slices.Equal(p.sent, want) {
			t.Errorf("the phone got %q, want %q", p.sent, want)
		}
	})
}
