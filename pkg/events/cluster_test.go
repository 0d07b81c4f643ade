package events_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/events"
)

// shelf is a Memory without a disk.
type shelf struct {
	mu sync.Mutex
	b  []byte
}

func (s *shelf) Notified(string) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b, nil
}

func (s *shelf) KeepNotified(_ string, b []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.b = b
	return nil
}

// cluster is some agents that see the same, each with a Notifier of its own. Its first node
// is the first agent, and so on.
type cluster struct {
	t        *testing.T
	name     string
	statuses []awa.NodeStatus
	codes    []awa.Condition
	agents   []*member
	messages []events.Message
	unfit    error                               // of all programs
	run      func(i int, m events.Message) error // nil succeeds
	repeat   time.Duration
	interim  bool // who is on duty does not lead
	log      testaid.Log
}

// member is one agent, and its Receiver.
type member struct {
	c      *cluster
	i      int
	dead   bool
	duty   bool
	store  *shelf
	n      *events.Notifier
	ctx    context.Context
	cancel context.CancelFunc
	sends  sync.WaitGroup
}

func newCluster(t *testing.T, agents, nodes int) *cluster {
	t.Helper()
	c := &cluster{t: t}
	for i := range nodes {
		n := awa.Node{ID: uint64(i + 1), Name: fmt.Sprintf("n%d", i+1), Host: fmt.Sprint("10.0.0.", i), Port: 1,
			UID: fmt.Sprint("u", i), Labels: map[string]string{"role": "db"}}
		c.statuses = append(c.statuses, awa.NodeStatus{Node: n, Verdict: awa.Online, Since: time.Now()})
	}
	for i := range agents {
		m := &member{c: c, i: i, duty: i == 0, store: &shelf{}}
		c.agents = append(c.agents, m)
		m.start()
	}
	t.Cleanup(func() {
		for _, m := range c.agents {
			if !m.dead {
				m.stop()
			}
		}
	})
	c.sweep(2)
	c.want()
	return c
}

func (m *member) start() {
	m.n = events.NewNotifier(m.store, "", slog.New(slog.NewTextHandler(&m.c.log, nil)))
	m.n.SetReceiver(m, m.c.repeat, 0)
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.dead = false
}

func (m *member) stop() {
	m.dead = true
	m.cancel()
	m.sends.Wait()
}

// Check implements events.Receiver.
func (m *member) Check() error { return m.c.unfit }

// Tell implements events.Receiver.
func (m *member) Tell(_ context.Context, msg events.Message) error {
	m.c.messages = append(m.c.messages, msg)
	if m.c.run != nil {
		return m.c.run(m.i, msg)
	}
	return nil
}

// swept has an agent that lives sweep.
func (m *member) swept(nodes []awa.NodeStatus) {
	s := events.Sweep{Cluster: "c", ClusterName: m.c.name, Agent: fmt.Sprint("n", m.i+1), Duty: m.duty, At: time.Now(),
		Nodes: slices.Clone(nodes), Conditions: m.c.codes}
	for _, o := range m.c.agents {
		if o.duty && !o.dead && !m.c.interim && nodes[o.i].Verdict == awa.Online {
			_, able := o.n.Trouble()
			s.Leader, s.Notified = fmt.Sprint("n", o.i+1), able
		}
	}
	m.n.Swept(s)
	m.sends.Go(func() { m.n.Send(m.ctx) })
	synctest.Wait()
}

// sweep has all agents that live sweep some times, 5 s apart.
func (c *cluster) sweep(times int) {
	c.t.Helper()
	for range times {
		for _, m := range c.agents {
			if !m.dead {
				m.swept(c.statuses)
			}
		}
		<-time.After(5 * time.Second)
	}
}

// be makes a node so, and has the agents hear of it.
func (c *cluster) be(node int, v awa.Verdict) {
	kind := awa.EventKind(v)
	if v == awa.Online && c.statuses[node-1].Verdict == awa.Online {
		kind = awa.EventRebooted
	}
	c.happens(node, v, kind)
}

func (c *cluster) happens(node int, v awa.Verdict, kind awa.EventKind) {
	st := &c.statuses[node-1]
	e := awa.Event{At: time.Now().Add(time.Microsecond), Kind: kind, NodeID: st.Node.ID, Node: st.Node.Name, Verdict: v,
		Before: st.Verdict}
	if v != awa.Online {
		e.Why = "no answer"
	}
	st.Verdict, st.Since = v, time.Now()
	for _, m := range c.agents {
		if !m.dead {
			m.n.Add([]awa.Event{e})
		}
	}
}

// want compares the texts of the runs since the last call.
func (c *cluster) want(texts ...string) {
	c.t.Helper()
	var all []string
	for _, m := range c.messages {
		text := m.Agent + ": " + m.Text
		if m.Again {
			text += " (again)"
		}
		all = append(all, text)
	}
	if !slices.Equal(all, texts) {
		c.t.Errorf("the runs are\n%s\nwant\n%s", strings.Join(all, "\n"), strings.Join(texts, "\n"))
	}
	c.messages = nil
}

// wantOpen compares what the last run says to last.
func (c *cluster) wantOpen(nodes ...string) {
	c.t.Helper()
	var all []string
	for _, e := range c.messages[len(c.messages)-1].Open {
		all = append(all, strings.TrimSpace(string(e.Code)+" "+e.Node))
	}
	if !slices.Equal(all, nodes) {
		c.t.Errorf("open are %q, want %q", all, nodes)
	}
}

// lead changes who is on duty.
func (c *cluster) lead(i int) {
	for j, m := range c.agents {
		m.duty = j == i
	}
}

// in runs a test with a cluster in a bubble.
func in(t *testing.T, agents, nodes int, f func(t *testing.T, c *cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { f(t, newCluster(t, agents, nodes)) })
}
