package server

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// The fake agent's ids.
const (
	testUID     = "2965c4ba819f866b0b62263dab403dee"
	testCluster = "d92d900e040fdfbd9ea5060a2ad48f9b"
	testHistory = "1-abc71fa72cf3fd26"
)

// fakeAgent is the only agent of its cluster, and keeps its list in memory. n1 is its own node, and n2 is another node.
type fakeAgent struct {
	self    awa.Self
	status  awa.ClusterStatus
	streams chan net.Conn

	mu      sync.Mutex
	list    *awa.List
	changes []awa.Change
	heardAt uint64 // its state at the last call of Heard
	probed  awa.ProbeQuery
	err     error // if not nil, every method that can fail returns it
}

func newFake(t testing.TB) *fakeAgent {
	t.Helper()
	history, err := awa.ParseHistory(testHistory)
	testaid.NoError(t, err)
	f := &fakeAgent{list: awa.NewList(), streams: make(chan net.Conn, 4), self: awa.Self{
		MacAddr: "1a:d6:6e:ce:b5:5f", Time: 1795423597, TimeMS: 1795423597123, Name: "n1", UID: testUID,
		Instance: "faf9379e73b13049", Cluster: testCluster, History: history, Leader: testUID, Version: "0.1.0",
		LogIndex: 4, Sees: []uint64{2},
	}}
	for _, data := range []string{
		`{"name":"n1","host":"10.0.0.1","port":25483,"uid":"` + testUID + `","by":"agent n1","at":"2026-11-23T18:00:00Z"}`,
		`{"name":"n2","host":"10.0.0.2","port":"25483","by":"ops","at":"2026-11-23T18:00:01Z"}`,
	} {
		f.edit(t, awa.Create, data)
	}
	self := f.Self()
	since := time.Date(2026, 11, 23, 17, 0, 0, 5e6, time.UTC)
	f.status = awa.ClusterStatus{
		Cluster: testCluster, History: history, Agent: "n1", State: 2, Leader: "n1", Voters: []string{"n1"},
		SweptAt: time.Date(2026, 11, 23, 18, 46, 37, 0, time.UTC), Took: 2500 * time.Microsecond,
		Nodes: []awa.NodeStatus{
			{Node: f.list.Nodes()[0], Verdict: awa.Online, RTT: 250 * time.Microsecond, Since: since, Self: &self},
			{Node: f.list.Nodes()[1], Verdict: awa.Offline, Stage: awa.StageConnect, Error: "connection refused", Since: since},
		},
	}
	return f
}

func (f *fakeAgent) Self() awa.Self {
	f.mu.Lock()
	defer f.mu.Unlock()
	self := f.self
	self.State = f.list.State()
	self.Digest = awa.DigestOf(testCluster, f.changes)
	return self
}

func (f *fakeAgent) Heard(awa.Caller) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.heardAt = f.list.State()
}

func (f *fakeAgent) Status(awa.StatusQuery) (awa.ClusterStatus, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.status, f.err
}

func (f *fakeAgent) Changes(since uint64, limit int) ([]awa.Change, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	all := f.changes[min(since, uint64(len(f.changes))):]
	if limit > 0 {
		all = all[:min(limit, len(all))]
	}
	return slices.Clone(all), f.err
}

func (f *fakeAgent) DigestAt(state uint64) (awa.Digest, bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	held := state <= uint64(len(f.changes))
	return awa.DigestOf(testCluster, f.changes[:min(state, uint64(len(f.changes)))]), held, f.err
}

func (f *fakeAgent) Nodes() (awa.NodeSet, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return awa.NodeSet{Cluster: f.self.Cluster, History: f.self.History, State: f.list.State(),
		Nodes: f.list.Nodes()}, f.err
}

func (f *fakeAgent) Push(c awa.Change) (bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err != nil || c.ID <= f.list.State() {
		return false, f.err
	}
	d := f.list.Draft()
	if err := d.Apply(c); err != nil {
		return false, fmt.Errorf("apply change %d: %w", c.ID, err) // as the store does
	}
	f.commit(d)
	return true, nil
}

func (f *fakeAgent) Edit(_ context.Context, p awa.ParsedEdit, _ int) (uint64, awa.Node, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err != nil {
		return 0, awa.Node{}, f.err
	}
	d := f.list.Draft()
	if id, ok := d.Repeated(p.Edit().Key); ok {
		n, _, _, err := f.changes[id-1].Node()
		return id, n, err
	}
	c, n, err := d.DecideParsed(p, d.State()+1, 1)
	if err != nil {
		return 0, awa.Node{}, err
	}
	f.commit(d)
	return c.ID, n, nil
}

func (f *fakeAgent) commit(d *awa.Draft) {
	f.changes = append(f.changes, d.Changes()...)
	d.Commit()
}

func (f *fakeAgent) Probe(_ context.Context, q awa.ProbeQuery) []awa.Opinion {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.probed = q
	var all []awa.Opinion
	for _, n := range f.status.Nodes {
		if slices.Contains(q.Nodes, n.Node.ID) {
			all = append(all, awa.Opinion{ID: n.Node.ID, Verdict: n.Verdict, Stage: n.Stage, Error: n.Error, RTT: n.RTT})
		}
	}
	return all
}

func (f *fakeAgent) Events(q awa.EventQuery) (awa.EventSet, error) {
	set := awa.EventSet{Agent: "n1", Newest: 7, Through: 7}
	e := awa.Event{ID: 7, At: time.Date(2026, 11, 23, 18, 0, 0, 0, time.UTC), Kind: awa.EventOffline, NodeID: 2, Node: "n2",
		Verdict: awa.Offline, Before: awa.Online, Lasted: awa.Seconds(90 * time.Second), Why: "connect: no route to host"}
	if q.Wants(e) {
		set.Events = []awa.Event{e}
	}
	return set, f.err
}

func (f *fakeAgent) Fits(awa.ParsedEdit) error { return nil }

func (f *fakeAgent) Availability() ([]awa.NodeUptime, error) {
	uptime := awa.Uptime{Online: awa.Seconds(1500 * time.Millisecond), Watched: awa.Seconds(2 * time.Second)}
	return []awa.NodeUptime{{ID: 2, Name: "n2", Shares: [3]awa.Uptime{uptime, uptime, uptime}}}, f.err
}

func (f *fakeAgent) Outages(node string, limit int) (awa.NodeHistory, error) {
	from := time.Date(2026, 11, 23, 18, 0, 0, 0, time.UTC)
	h := awa.NodeHistory{ID: 2, Name: node, Earlier: limit}
	if node == "n2" {
		h.Begins = from
		h.Outages = []awa.Outage{{Kind: awa.OutagePlanned, From: from, To: from.Add(time.Minute),
			Lasted: awa.Seconds(time.Minute), StopReason: awa.StopReboot, Return: awa.EventRebooted}}
	}
	return h, f.err
}

func (f *fakeAgent) Goodbye(awa.Caller, awa.StopReason) {}

func (f *fakeAgent) Notify(context.Context, awa.Caller, awa.Notice) error { return f.err }

func (f *fakeAgent) Sent(string) ([]byte, error) { return []byte(`{"sent":[]}`), f.err }

func (f *fakeAgent) AcceptRaft(awa.Caller) error { return f.err }

func (f *fakeAgent) RaftStream(conn net.Conn) { f.streams <- conn }

// state returns a snapshot of everything that a request can change.
func (f *fakeAgent) state() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return fmt.Sprintf("%+v %+v", f.changes, f.list.Nodes())
}

// serve runs a server for agent on a free port until the test ends. If change is not nil, it can adjust the server
// before it starts.
func serve(t testing.TB, agent Agent, change func(*Server)) (addr string, log *testaid.Log) {
	t.Helper()
	log = &testaid.Log{}
	s := NewServer(Config{Agent: agent, Log: slog.New(slog.NewTextHandler(log, nil))})
	if change != nil {
		change(s)
	}
	return testaid.Serve(t, s), log
}

// send opens a connection and writes raw to it. The connection is closed when the test ends.
func send(t *testing.T, addr, raw string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	testaid.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(time.Minute))
	io.WriteString(conn, raw) // the server may answer and close before it has read all
	return conn
}

// reply is an answer with its body.
type reply struct {
	*http.Response
	body string
	err  error // of reading the body
}

func (r reply) String() string {
	return fmt.Sprintf("%d %s %s", r.StatusCode, r.Header.Get("Content-Type"), r.body)
}

// readReply reads the answer to a request.
func readReply(t *testing.T, r *bufio.Reader, request string) reply {
	t.Helper()
	method, _, _ := strings.Cut(request, " ")
	resp, err := http.ReadResponse(r, &http.Request{Method: method})
	testaid.NoError(t, err)
	body, err := io.ReadAll(resp.Body)
	return reply{resp, string(body), err}
}

// roundTrip sends a request over a new connection, and returns the whole answer.
func roundTrip(t *testing.T, addr, request string) reply {
	t.Helper()
	conn := send(t, addr, request)
	defer conn.Close()
	r := readReply(t, bufio.NewReader(conn), request)
	testaid.NoError(t, r.err)
	return r
}

// awaitClose waits until the server closes a connection.
func awaitClose(t *testing.T, conn net.Conn) {
	t.Helper()
	if _, err := io.Copy(io.Discard, conn); awa.IsTimeout(err) {
		t.Fatal("the connection is still open")
	}
}

// refusal returns what reply.String returns for an error answer.
func refusal(status int, code awa.Code, text string) string {
	return fmt.Sprintf(`%d application/json {"error":%q,"code":%q}`, status, text, string(code))
}

func get(target string, headers ...string) string { return rawRequest("GET", target, "", headers...) }

func post(target, body string, headers ...string) string {
	return rawRequest("POST", target, body, headers...)
}

// rawRequest returns an HTTP/1.1 request with a body.
func rawRequest(method, target, body string, headers ...string) string {
	head := method + " " + target + " HTTP/1.1\r\nHost: n1\r\n"
	for _, h := range headers {
		head += h + "\r\n"
	}
	if body != "" || method == http.MethodPost {
		head += fmt.Sprintf("Content-Length: %d\r\n", len(body))
	}
	return head + "\r\n" + body
}

// chunked returns a request with a chunked body.
func chunked(method, target string, chunks ...string) string {
	var b strings.Builder
	b.WriteString(method + " " + target + " HTTP/1.1\r\nHost: n1\r\nTransfer-Encoding: chunked\r\n\r\n")
	for _, c := range chunks {
		fmt.Fprintf(&b, "%x\r\n%s\r\n", len(c), c)
	}
	b.WriteString("0\r\n\r\n")
	return b.String()
}

// edit changes the list.
func (f *fakeAgent) edit(t testing.TB, action awa.Action, data string) {
	t.Helper()
	p, err := awa.Edit{Action: action, Data: []byte(data)}.Parse()
	testaid.NoError(t, err)
	_, _, err = f.Edit(t.Context(), p, 0)
	testaid.NoError(t, err)
}
