package server

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/wire"
	"are-we-alive/test/support/testaid"
)

// newLargeFake returns a fake agent with n more nodes in its list and its status.
func newLargeFake(t testing.TB, n int) *fakeAgent {
	t.Helper()
	f := newFake(t)
	for i := range n {
		f.edit(t, awa.Create, fmt.Sprintf(`{"name":"m%d","host":"10.1.0.1","port":1,"by":"<ops>"}`, i))
	}
	for _, node := range f.list.Nodes()[2:] {
		f.status.Nodes = append(f.status.Nodes, awa.NodeStatus{Node: node, Verdict: awa.Offline, Error: "connection refused"})
	}
	f.status.State = f.list.State()
	return f
}

// An answer that is sent in pages is identical to one that is encoded in one piece.
func TestLongAnswers(t *testing.T) {
	const n = 700
	agent := newLargeFake(t, n)
	addr, log := serve(t, agent, nil)
	changes := make([]wire.Change, len(agent.changes))
	nodes := []wire.OldNode{}
	body := wire.ChangesBody{Cluster: testCluster, History: agent.self.History, State: n + 2}
	for i, c := range agent.changes {
		changes[i] = wire.Change(c)
		one, err := wire.NewChangeBody(c)
		testaid.NoError(t, err)
		body.Changes = append(body.Changes, one)
	}
	for _, s := range agent.status.Nodes {
		nodes = append(nodes, wire.NewOldNode(s))
	}
	view := agent.status
	view.Nodes = view.Nodes[1:]
	for target, v := range map[string]any{
		"/status": nodes, "/sync?state=-1": changes, "/v1/changes": body,
		"/v1/status": wire.NewStatusBody(agent.status), "/v1/view": wire.NewStatusBody(view),
		"/v1/nodes": wire.NodesBody{Cluster: testCluster, History: agent.self.History, State: n + 2, Nodes: agent.list.Nodes()},
	} {
		whole, err := wire.Encode(v)
		testaid.NoError(t, err)
		// HTTP/1.0 has no chunks, so the answer needs a Content-Length.
		requests := []string{get(target), rawRequest("HEAD", target, ""), "GET " + target + " HTTP/1.0\r\n\r\n"}
		bodies := []string{string(whole), "", string(whole)}
		lengths := []int{-1, -1, len(whole)}
		reader := bufio.NewReader(send(t, addr, strings.Join(requests, "")))
		for i, request := range requests {
			r := readReply(t, reader, request)
			if r.String() != "200 application/json "+bodies[i] || int(r.ContentLength) != lengths[i] {
				t.Errorf("%s: length %d, %.300s\nwant %.300s", oneLine(request), r.ContentLength, r, bodies[i])
			}
		}
	}
	if log.String() != "" {
		t.Errorf("logged: %s", log)
	}
	c := newClient(t)
	if set, err := c.Sync(t.Context(), addr, awa.Position{}, 0); err != nil || len(set.Changes) != api.MaxChanges ||
		set.State != n+2 {
		t.Errorf("sync: %v, %d changes of state %d", err, len(set.Changes), set.State)
	}
	if set, err := c.Changes(t.Context(), addr, 3, 200); err != nil || len(set.Changes) != 200 || set.Changes[0].ID != 4 {
		t.Errorf("changes: %v, %d", err, len(set.Changes))
	}
	if set, err := c.Nodes(t.Context(), addr); err != nil || len(set.Nodes) != n+2 ||
		set.Nodes[n+1].Name != fmt.Sprintf("m%d", n-1) || set.Nodes[4].Changed != 5 || set.State != n+2 {
		t.Errorf("nodes: %v, %d of state %d", err, len(set.Nodes), set.State)
	}
}

// changingAgent calls change just before the third call of Changes.
type changingAgent struct {
	*fakeAgent
	read   atomic.Int64
	change func(*fakeAgent)
}

func (a *changingAgent) Changes(since uint64, limit int) ([]awa.Change, error) {
	if a.read.Add(1) == 3 {
		a.change(a.fakeAgent)
	}
	return a.fakeAgent.Changes(since, limit)
}

// If the list is replaced or can't be read during a long answer, the answer is cut off. A normal edit doesn't affect it.
func TestLongAnswers_meanwhile(t *testing.T) {
	for _, target := range []string{"/sync?state=0", "/v1/changes"} {
		for logged, change := range map[string]func(*fakeAgent){
			"":                                   func(f *fakeAgent) { f.edit(t, awa.Delete, `{"id":2}`) }, // the answer stays whole
			"input/output error":                 func(f *fakeAgent) { f.err = syscall.EIO },
			"list was replaced while change 257": func(f *fakeAgent) { f.changes = f.changes[:200] },
			"list was replaced":                  func(f *fakeAgent) { f.self.History = awa.NewHistory(f.self.History) },
		} {
			addr, log := serve(t, &changingAgent{fakeAgent: newLargeFake(t, 700), change: change}, nil)
			r := readReply(t, bufio.NewReader(send(t, addr, get(target))), "GET")
			whole := logged == ""
			if whole != (r.err == nil) || whole != json.Valid([]byte(r.body)) || strings.Contains(r.body, "DELETE") {
				t.Errorf("%s, %q: %d bytes, %v", target, logged, len(r.body), r.err)
			}
			if target == "/sync?state=0" && r.Header.Get(wire.HeaderState) != "702" {
				t.Errorf("the state is said to be %s", r.Header.Get(wire.HeaderState))
			}
			if whole != (log.String() == "") || !strings.Contains(log.String(), logged) {
				t.Errorf("logged %q, want %q", log, logged)
			}
		}
	}
}

// An error in the first page occurs before anything is sent, so the client gets a normal refusal.
func TestLongAnswers_firstPage(t *testing.T) {
	agent := newFake(t)
	agent.changes[1].Data = "damaged"
	addr, _ := serve(t, agent, nil)
	if r := roundTrip(t, addr, get("/v1/changes")); r.StatusCode < 400 {
		t.Errorf("GET /v1/changes = %v, want an error status", r)
	}
}

// A client is disconnected when it falls behind minRate by the stall time. Reading fast earlier earns no credit.
func TestPaced(t *testing.T) {
	const stall, piece = 30 * time.Second, minRate // a piece is due each second
	for name, c := range map[string]struct {
		fast  int           // pieces that are read at once
		pause time.Duration // before each further piece
		want  time.Duration // when the answer ends
	}{
		"one that reads nothing":   {0, time.Hour, stall + time.Second},
		"a fast reader that stops": {90, time.Hour, stall + time.Second},
		"a slow and steady one":    {0, time.Second, 100 * time.Second},
		"one that is too slow":     {0, 4500 * time.Millisecond, 39 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			defer near.Close()
			go func() {
				for i := 0; ; i++ {
					if i >= c.fast {
						select {
						case <-time.After(c.pause):
						case <-t.Context().Done():
							return
						}
					}
					io.CopyN(io.Discard, far, piece)
				}
			}()
			began := time.Now()
			body := &paced{Reader: strings.NewReader(strings.Repeat("x", 100*piece)), conn: near, stall: stall}
			io.CopyBuffer(near, body, make([]byte, piece))
			if took := time.Since(began); took != c.want {
				t.Errorf("%s: it ends after %v, want %v", name, took, c.want)
			}
		})
	}
}

// Each client that doesn't read its answer keeps one sweep in memory. Above the memory limit, the server disconnects the
// oldest of them.
func TestLongAnswers_manyReaders(t *testing.T) {
	agent := newLargeFake(t, 3000)
	nodes := len(agent.status.Nodes)
	addr, _ := serve(t, agent, func(s *Server) { s.guard.retained = 5 * nodes * nodeBytes })
	var many []*bufio.Reader
	for range 12 {
		agent.mu.Lock()
		agent.status.Nodes = append([]awa.NodeStatus{}, agent.status.Nodes...) // a copy counts as a new sweep
		agent.mu.Unlock()
		r := bufio.NewReader(send(t, addr, get("/v1/status")))
		r.Peek(1) // the answer has begun
		many = append(many, r)
	}
	for i, r := range many {
		err := readReply(t, r, "GET").err
		if newest := i >= len(many)-5; newest != (err == nil) {
			t.Errorf("reader %d of %d: %v", i+1, len(many), err)
		}
	}
	if st, err := newClient(t).ClusterStatus(t.Context(), addr, false); err != nil ||
		len(st.Nodes) != nodes {
		t.Errorf("one who reads: %v, %d nodes", err, len(st.Nodes))
	}
}

// A probe pings each node once, even if the request repeats its id.
func TestProbe_many(t *testing.T) {
	agent := newFake(t)
	addr, _ := serve(t, agent, nil)
	r := roundTrip(t, addr, post("/v1/probe", `{"nodes":[`+strings.Repeat("2,", maxProbe-2)+`1,2]}`))
	if r.StatusCode != 200 || !slices.Equal(agent.probed.Nodes, []uint64{1, 2}) {
		t.Errorf("%s, pinged %v", r.Status, agent.probed.Nodes)
	}
}

func TestProbe_passesOnMissingGreetings(t *testing.T) {
	agent := newFake(t)
	addr, _ := serve(t, agent, nil)
	client := api.NewClient(api.ClientConfig{})
	defer client.Close()
	_, err := client.Opinions(t.Context(), addr, awa.ProbeQuery{Nodes: []uint64{1, 2}, LackGreeting: []uint64{2}})
	if err != nil || !slices.Equal(agent.probed.LackGreeting, []uint64{2}) {
		t.Errorf("got %v and the query %+v, want node 2 to lack its greeting", err, agent.probed)
	}
}
