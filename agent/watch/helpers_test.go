package watch_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/socket"
	"are-we-alive/test/support/testaid"
)

const cluster = "c0ffee"

// nodes makes nodes n1 to nN, each with a uid.
func nodes(n int) []awa.Node {
	all := make([]awa.Node, n)
	for i := range all {
		all[i] = awa.Node{ID: uint64(i + 1), Name: fmt.Sprintf("n%d", i+1), Host: fmt.Sprintf("10.0.%d.%d", i/250, i%250+1),
			Port: awa.DefaultPort, UID: fmt.Sprintf("%032x", i+1)}
	}
	return all
}

// selfOf returns the ping answer of a node's agent.
func selfOf(n awa.Node) awa.Self {
	return awa.Self{Name: n.Name, UID: n.UID, Cluster: cluster, State: 12, Kinds: awa.LaterKinds()}
}

// reply is how a fake node treats a ping attempt: it answers or fails after a delay, or it hangs.
type reply struct {
	after time.Duration
	hangs bool      // until ctx ends
	stage awa.Stage // where it fails or hangs; StageNone for an answer
	err   error     // wrapped in a PingError unless stage is StageNone; if it hangs, this replaces the error of ctx
}

var (
	answers   = reply{}
	blackHole = reply{hangs: true, stage: awa.StageConnect}
	refuses   = reply{stage: awa.StageConnect, err: syscall.ECONNREFUSED}
	reset     = reply{stage: awa.StageReply, err: errors.New("connection reset by peer")}
)

// delayed returns the same reply with a delay.
func (r reply) delayed(d time.Duration) reply {
	r.after = d
	return r
}

// observer is an agent that is not on the node list.
var observer = awa.Node{Name: "observer", UID: "ffffffffffffffffffffffffffffffff"}

func countOnline(statuses []awa.NodeStatus) int {
	n := 0
	for _, st := range statuses {
		if st.Verdict == awa.Online {
			n++
		}
	}
	return n
}

// advance advances the simulated clock by d.
func advance(d time.Duration) { <-time.After(d) }

// scene is a Monitor among fake nodes, on a simulated clock. Unless a test says otherwise, all nodes answer at once, the
// Monitor is the observer's, and nobody gives it second opinions.
type scene struct {
	*testing.T
	list  []awa.Node
	self  awa.Self // the identity of the Monitor's agent
	cfg   watch.Config
	began time.Time
	log   bytes.Buffer
	w     *watch.Monitor // see watcher

	mu       sync.Mutex
	selfs    map[string]awa.Self // by address
	replies  map[string][]reply  // one for each attempt; the last one repeats
	attempts map[string][]call
	pending  int // attempts under way
	peak     int // the most at once
	events   []awa.Event
}

// call is a ping attempt that a fake node got.
type call struct {
	at    time.Duration
	fresh bool
}

// baseConfig returns the Config of a Monitor whose second opinions fail and whose callbacks do nothing.
func baseConfig() watch.Config {
	return watch.Config{
		OpinionClient: &prober{absent: true}, Memory: newMemory(), Clock: time.Now, Log: slog.New(slog.DiscardHandler),
		Await:     func(context.Context, uint64) error { return context.DeadlineExceeded },
		Heard:     func(awa.Node, awa.Self) {},
		VoterUIDs: func() []string { return nil },
		Busy:      func() bool { return false },
		Events:    func([]awa.Event) {},
		Swept:     func(watch.Result) {},
	}
}

// withCluster runs a test with n nodes. It fails if a ping attempt is still running at the end.
func withCluster(t *testing.T, n int, test func(s *scene)) {
	synctest.Test(t, func(t *testing.T) {
		s := &scene{T: t, list: nodes(n), self: selfOf(observer), began: time.Now(),
			selfs: map[string]awa.Self{}, replies: map[string][]reply{}, attempts: map[string][]call{}}
		for _, node := range s.list {
			s.selfs[node.Addr()] = selfOf(node)
		}
		s.cfg = baseConfig()
		s.cfg.Pinger = s
		s.cfg.Events = s.recordEvents
		s.cfg.Log = slog.New(slog.NewTextHandler(&s.log, nil))
		s.cfg.Nodes = func() []awa.Node { return s.list }
		s.cfg.Self = func() awa.Self { return s.self }
		t.Cleanup(func() { s.want("attempts under way", s.pending, 0) })
		test(s)
	})
}

// runCase is like withCluster, but starts a subtest for one case of a table.
func runCase(t *testing.T, name any, n int, test func(s *scene)) {
	t.Run(fmt.Sprint(name), func(t *testing.T) { withCluster(t, n, test) })
}

// watcher returns the Monitor. Its first call reads s.cfg.
func (s *scene) watcher() *watch.Monitor {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.w == nil {
		s.w = watch.New(s.cfg)
	}
	return s.w
}

func (s *scene) sweep() []awa.NodeStatus { return s.watcher().Sweep(s.Context()) }

// runFor runs the background sweeps for a while, and returns the last one.
func (s *scene) runFor(span time.Duration) watch.Result {
	ctx, cancel := context.WithTimeout(s.Context(), span)
	defer cancel()
	testaid.NoError(s, s.watcher().Run(ctx))
	return s.w.Last()
}

// now returns how long the test has lasted.
func (s *scene) now() time.Duration { return time.Since(s.began) }

// remembers reports whether a sweep has learned anything of a node.
func (s *scene) remembers(n awa.Node) bool {
	_, ok := s.watcher().Seen(n)
	return ok
}

// want compares two values as they are printed.
func (s *scene) want(what string, got, want any) {
	s.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		s.Errorf("%s: %v, want %v", what, got, want)
	}
}

func wantBetween[T cmp.Ordered](s *scene, what string, got, least, most T) {
	s.Helper()
	if got < least || got > most {
		s.Errorf("%s: %v, want %v to %v", what, got, least, most)
	}
}

// wantLog checks how many lines were logged since the last call, and that each contains text.
func (s *scene) wantLog(lines int, text string) {
	s.Helper()
	log := s.log.String()
	lacksText := lines > 0 && strings.Count(log, text) != lines
	if strings.Count(log, "\n") != lines || lacksText {
		s.Errorf("the log is\n%swant %d lines with %q", log, lines, text)
	}
	s.log.Reset()
}

func (s *scene) recordEvents(all []awa.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.want("an empty report", len(all) == 0, false)
	s.events = append(s.events, all...)
}

// setReplies sets how a node replies from now on, and resets its count of attempts.
func (s *scene) setReplies(node awa.Node, replies ...reply) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replies[node.Addr()] = replies
	delete(s.attempts, node.Addr())
}

func (s *scene) setAllReplies(nodes []awa.Node, r reply) {
	for _, n := range nodes {
		s.setReplies(n, r)
	}
}

// editAnswer changes the ping answer at a node's address.
func (s *scene) editAnswer(node awa.Node, change func(*awa.Self)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	self := s.selfs[node.Addr()]
	change(&self)
	s.selfs[node.Addr()] = self
}

func (s *scene) answerAs(node awa.Node, self awa.Self) {
	s.editAnswer(node, func(a *awa.Self) { *a = self })
}

// pings returns how many attempts these nodes got.
func (s *scene) pings(nodes ...awa.Node) (all int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range nodes {
		all += len(s.attempts[n.Addr()])
	}
	return all
}

func (s *scene) StartPing(ctx context.Context, addr string, a *socket.Attempt, done func(awa.Self, error)) {
	go func() { done(s.Ping(ctx, addr, a.IsFresh)) }()
}

func (s *scene) Ping(ctx context.Context, addr string, fresh bool) (awa.Self, error) {
	s.mu.Lock()
	var r reply
	if rs := s.replies[addr]; len(rs) > 0 {
		r = rs[min(len(s.attempts[addr]), len(rs)-1)]
	}
	s.attempts[addr] = append(s.attempts[addr], call{s.now(), fresh})
	s.pending++
	s.peak = max(s.peak, s.pending)
	self := s.selfs[addr]
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		s.pending--
		s.mu.Unlock()
	}()

	switch {
	case r.hangs:
		<-ctx.Done()
		r.err = cmp.Or(r.err, ctx.Err())
	case r.after > 0 && wait(ctx, r.after) != nil:
		r.err = ctx.Err()
	}
	if r.stage == awa.StageNone {
		return self, r.err
	}
	return awa.Self{}, &awa.PingError{Stage: r.stage, Err: r.err}
}

// statusText returns a status as "offline connect: connection refused", or "online".
func statusText(st awa.NodeStatus) string {
	return strings.TrimSuffix(fmt.Sprintf("%s %s: %s", st.Verdict, st.Stage, st.Error), " : ")
}

// wait returns after a time, or with the error of ctx.
func wait(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
