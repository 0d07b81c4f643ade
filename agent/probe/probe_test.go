package probe_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/pkg/awa"
)

// errSilent is the answer of a port or a ping that gives none.
var errSilent = errors.New("silent")

// host is a fake server, and the probers that watch it.
type host struct {
	*testing.T
	node  awa.Node
	table probe.Table

	mu    sync.Mutex
	ports map[awa.Port]error // nil for an open one
	ping  error
	tried []awa.Port
}

// withHost runs a test on a simulated clock. The host's ports are open, and it doesn't answer ping.
func withHost(t *testing.T, ports []awa.Port, test func(h *host)) {
	synctest.Test(t, func(t *testing.T) {
		h := &host{T: t, node: awa.Node{Host: "printer"}.WithTCP(ports), ports: map[awa.Port]error{}, ping: errSilent}
		h.table = probe.NewTable(t.Context(), probe.Config{Connect: h.connect, Echo: h.echo})
		test(h)
	})
}

func (h *host) connect(ctx context.Context, _ string, ports []awa.Port, done func(error)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tried = append(h.tried, ports...)
	answer := h.ports[ports[0]]
	go func() { done(deliver(ctx, answer)) }()
}

func (h *host) echo(ctx context.Context, _ string, done func(time.Duration, error)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	answer := h.ping
	go func() { done(0, deliver(ctx, answer)) }()
}

func deliver(ctx context.Context, answer error) error {
	if answer == nil {
		return nil
	}
	if errors.Is(answer, errSilent) {
		<-ctx.Done()
		answer = ctx.Err()
	}
	return &awa.PingError{Stage: awa.StageConnect, Err: answer}
}

// answers sets what ping and the ports answer from now on.
func (h *host) answers(ping error, ports ...error) {
	synctest.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ping = ping
	for i, answer := range ports {
		h.ports[h.node.TCP()[i]] = answer
	}
}

func (h *host) probe(within time.Duration) probe.Result {
	ctx, cancel := context.WithTimeout(h.Context(), within)
	defer cancel()
	result := make(chan probe.Result, 1)
	h.table[h.node.Kind()](ctx, h.node, func(r probe.Result) { result <- r })
	return <-result
}

// after lets time pass and probes the host. It compares the result, and the ports that were tried since the last call.
func (h *host) after(pause time.Duration, want string) {
	h.Helper()
	<-time.After(pause)
	r := h.probe(3 * time.Second)
	got := "alive"
	if r.Err != nil {
		got = awa.CauseOf(r.Err).Name()
	}
	if r.AnswersPing {
		got += " with ping"
	}
	synctest.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	if got = fmt.Sprintf("%s, %v old, tried %v", got, r.Age, h.tried); got != want {
		h.Errorf("got %q, want %q", got, want)
	}
	h.tried = nil
}

var (
	ssh     = []awa.Port{22}
	refused = syscall.ECONNREFUSED
)

func TestTCP_reusesOpenPort(t *testing.T) {
	withHost(t, ssh, func(h *host) {
		var callers sync.WaitGroup
		for range 100 {
			callers.Go(func() { h.probe(time.Second) })
		}
		callers.Wait()
		h.after(29*time.Second, "alive, 29s old, tried [22]")
		h.after(time.Second, "alive, 0s old, tried [22]")
		h.node.Name = "an alias"
		h.after(time.Second, "alive, 1s old, tried []")
	})
}

func TestTCP_believesSecondRefusal(t *testing.T) {
	withHost(t, ssh, func(h *host) {
		h.after(0, "alive, 0s old, tried [22]")
		h.answers(errSilent, refused)
		h.after(30*time.Second, "alive, 30s old, tried [22]")
		h.after(34*time.Second, "alive, 1m4s old, tried []")
		h.after(time.Second, "refused, 0s old, tried [22]")
		h.answers(errSilent, nil)
		h.after(34*time.Second, "refused, 34s old, tried []")
		h.after(time.Second, "alive, 0s old, tried [22]")
		h.answers(errSilent, refused)
		h.after(5*time.Minute, "refused, 0s old, tried [22]") // it was open too long ago
	})
}

func TestTCP_triesFurtherPortsOnlyIfFirstFails(t *testing.T) {
	withHost(t, []awa.Port{22, 80, 443}, func(h *host) {
		h.after(0, "alive, 0s old, tried [22]")
		h.answers(errSilent, refused, errSilent, nil)
		h.after(30*time.Second, "alive, 0s old, tried [22 80 443]")
		h.after(30*time.Second, "alive, 0s old, tried [443]")
		h.answers(errSilent, nil, errSilent, errSilent)
		h.after(30*time.Second, "alive, 0s old, tried [443 443 80 22]")
	})
}

func TestTCP_followsPing(t *testing.T) {
	withHost(t, ssh, func(h *host) {
		h.answers(nil, nil)
		h.after(0, "alive, 0s old, tried [22]")
		h.after(time.Second, "alive with ping, 1s old, tried []")
		h.answers(awa.ErrCantPing, nil)
		h.after(time.Second, "alive, 2s old, tried []")
		h.answers(errSilent, errSilent)
		h.after(time.Second, "no_answer, 0s old, tried [22 22]")
		h.answers(nil, nil)
		h.after(0, "alive, 0s old, tried [22]")
		h.answers(errSilent, nil) // a new firewall rule
		h.after(time.Second, "alive, 0s old, tried [22]")
		h.after(5*time.Second, "alive, 5s old, tried []")
	})
}

// A rate limit that drops attempts must get the time to end too.
func TestTCP_pausesForFilteredPort(t *testing.T) {
	withHost(t, ssh, func(h *host) {
		h.answers(nil, errSilent)
		h.after(0, "no_answer with ping, 0s old, tried [22 22]")
		h.after(0, "no_answer with ping, 0s old, tried [22 22]")
		h.after(34*time.Second, "no_answer with ping, 34s old, tried []")
	})
}

func TestTCP_forgetsShortage(t *testing.T) {
	withHost(t, ssh, func(h *host) {
		h.answers(errSilent, awa.ErrShortage)
		if r := h.probe(time.Second); !errors.Is(r.Err, awa.ErrShortage) {
			h.Errorf("got %v, want a shortage", r.Err)
		}
		h.answers(errSilent, nil)
		h.after(0, "alive, 0s old, tried [22 22]")
	})
}

func TestPing(t *testing.T) {
	withHost(t, nil, func(h *host) {
		h.node = h.node.WithPing()
		h.after(0, "no_answer, 0s old, tried []")
		h.answers(nil)
		h.after(0, "alive, 0s old, tried []")
		h.answers(awa.ErrCantPing)
		h.after(0, "cant_ping, 0s old, tried []")
	})
}
