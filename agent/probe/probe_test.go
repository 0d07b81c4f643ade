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

// errSilent makes a fake port or ping give no answer.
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

func (h *host) connect(ctx context.Context, _ string, ports []awa.Port, done func(time.Duration, error)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tried = append(h.tried, ports...)
	answer := h.ports[ports[0]]
	go func() { done(0, deliver(ctx, answer)) }()
}

func (h *host) echo(ctx context.Context, _ string, sent func(), done func(time.Duration, error)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	answer := h.ping
	go func() {
		if !errors.Is(answer, awa.ErrCantPing) {
			sent()
		}
		done(0, deliver(ctx, answer))
	}()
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

// setAnswers sets what ping and the ports answer from now on.
func (h *host) setAnswers(ping error, ports ...error) {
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
	h.table[h.node.Kind()](ctx, probe.Call{Node: h.node, IsLive: true}, func(r probe.Result) { result <- r })
	return <-result
}

// wantAfter waits and probes the host. It compares the result, and the ports that were tried since the last call.
func (h *host) wantAfter(pause time.Duration, want string) {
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
		h.wantAfter(29*time.Second, "alive, 29s old, tried [22]")
		h.wantAfter(time.Second, "alive, 0s old, tried [22]")
		h.node.Name = "an alias"
		h.wantAfter(time.Second, "alive, 1s old, tried []")
	})
}

func TestTCP_believesSecondRefusal(t *testing.T) {
	withHost(t, ssh, func(h *host) {
		h.wantAfter(0, "alive, 0s old, tried [22]")
		h.setAnswers(errSilent, refused)
		h.wantAfter(30*time.Second, "alive, 30s old, tried [22]")
		h.wantAfter(34*time.Second, "alive, 1m4s old, tried []")
		h.wantAfter(time.Second, "refused, 0s old, tried [22]")
		h.setAnswers(errSilent, nil)
		h.wantAfter(34*time.Second, "refused, 34s old, tried []")
		h.wantAfter(time.Second, "alive, 0s old, tried [22]")
		h.setAnswers(errSilent, refused)
		h.wantAfter(5*time.Minute, "refused, 0s old, tried [22]") // it was open too long ago
	})
}

func TestTCP_triesFurtherPortsOnlyIfFirstFails(t *testing.T) {
	withHost(t, []awa.Port{22, 80, 443}, func(h *host) {
		h.wantAfter(0, "alive, 0s old, tried [22]")
		h.setAnswers(errSilent, refused, errSilent, nil)
		h.wantAfter(30*time.Second, "alive, 0s old, tried [22 80 443]")
		h.wantAfter(30*time.Second, "alive, 0s old, tried [443]")
		h.setAnswers(errSilent, nil, errSilent, errSilent)
		h.wantAfter(30*time.Second, "alive, 0s old, tried [443 443 80 22]")
	})
}

func TestTCP_followsPing(t *testing.T) {
	withHost(t, ssh, func(h *host) {
		h.setAnswers(nil, nil)
		h.wantAfter(0, "alive, 0s old, tried [22]")
		h.wantAfter(time.Second, "alive with ping, 1s old, tried []")
		h.setAnswers(awa.ErrCantPing, nil)
		h.wantAfter(10*time.Second, "alive, 11s old, tried []")
		h.setAnswers(errSilent, errSilent)
		h.wantAfter(10*time.Second, "no_answer, 0s old, tried [22 22]")
		h.setAnswers(nil, nil)
		h.wantAfter(0, "alive, 0s old, tried [22]")
		h.setAnswers(errSilent, nil) // a new firewall rule
		h.wantAfter(10*time.Second, "alive, 0s old, tried [22]")
		h.wantAfter(10*time.Second, "alive, 10s old, tried []")
	})
}

// A firewall may drop attempts instead of refusing them. The prober pauses then too, so that the rate limit can expire.
func TestTCP_pausesForFilteredPort(t *testing.T) {
	withHost(t, ssh, func(h *host) {
		h.setAnswers(nil, errSilent)
		h.wantAfter(0, "no_answer with ping, 0s old, tried [22 22]")
		h.wantAfter(0, "no_answer with ping, 0s old, tried [22 22]")
		h.wantAfter(34*time.Second, "no_answer with ping, 34s old, tried []")
	})
}

func TestTCP_forgetsShortage(t *testing.T) {
	withHost(t, ssh, func(h *host) {
		h.setAnswers(errSilent, awa.ErrShortage)
		if r := h.probe(time.Second); !errors.Is(r.Err, awa.ErrShortage) {
			h.Errorf("got %v, want a shortage", r.Err)
		}
		h.setAnswers(errSilent, nil)
		h.wantAfter(0, "alive, 0s old, tried [22 22]")
	})
}

func TestProbers_nameThatWaitsIsNotProbedYet(t *testing.T) {
	withHost(t, ssh, func(h *host) {
		waits := errors.Join(awa.ErrCantPing, awa.ErrNotLookedUp)
		h.setAnswers(waits, waits)
		for _, h.node = range []awa.Node{h.node, awa.Node{Host: "printer"}.WithPing()} {
			if r := h.probe(time.Second); r.Err != probe.ErrNotYet {
				h.Errorf("a probe of the kind %s: %v, want ErrNotYet", h.node.Kind(), r.Err)
			}
		}
	})
}

func TestPing(t *testing.T) {
	withHost(t, nil, func(h *host) {
		h.node = h.node.WithPing()
		h.wantAfter(0, "no_answer, 0s old, tried []")
		h.setAnswers(nil)
		h.wantAfter(0, "alive, 0s old, tried []")
		h.setAnswers(awa.ErrCantPing)
		h.wantAfter(time.Second, "alive, 1s old, tried []")
		h.wantAfter(10*time.Second, "cant_ping, 0s old, tried []")
	})
}

// An attempt during the pause would begin the pause again, and so delay the alarm.
func TestTCP_ignoresPingAfterRefusal(t *testing.T) {
	withHost(t, ssh, func(h *host) {
		h.setAnswers(nil, nil)
		h.wantAfter(0, "alive, 0s old, tried [22]")
		h.setAnswers(nil, refused)
		h.wantAfter(30*time.Second, "alive, 30s old, tried [22]")
		h.setAnswers(errSilent, refused)
		h.wantAfter(20*time.Second, "alive, 50s old, tried []")
		h.wantAfter(15*time.Second, "refused, 0s old, tried [22]")
	})
}

func TestTCP_roundTripIsThatOfHandshake(t *testing.T) {
	const wholeCall = 300 * time.Millisecond // as with a slow name server
	for handshake, want := range map[time.Duration]time.Duration{time.Millisecond: time.Millisecond, 0: wholeCall} {
		withHost(t, []awa.Port{22}, func(h *host) {
			connect := func(_ context.Context, _ string, _ []awa.Port, done func(time.Duration, error)) {
				time.AfterFunc(wholeCall, func() { done(handshake, nil) })
			}
			h.table = probe.NewTable(h.Context(), probe.Config{Connect: connect, Echo: h.echo})
			if r := h.probe(3 * time.Second); r.Err != nil || r.RTT != want {
				h.Errorf("after a handshake of %v: got %v and the error %v, want %v", handshake, r.RTT, r.Err, want)
			}
		})
	}
}
