package probe_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/pkg/awa"
)

// leadHere makes the host's name lead to the agent's own server, until correct is called. It counts the echo requests.
func (h *host) leadHere() (correct func(), requests *atomic.Int32) {
	var isCorrected atomic.Bool
	leadsHere := func(name string) string {
		if isCorrected.Load() {
			return ""
		}
		return name + " resolves to 127.0.1.1"
	}
	requests = new(atomic.Int32)
	echo := func(ctx context.Context, name string, sent func(), done func(time.Duration, error)) {
		requests.Add(1)
		h.echo(ctx, name, sent, done)
	}
	h.table = probe.NewTable(h.Context(), probe.Config{Connect: h.connect, Echo: echo, LeadsHere: leadsHere})
	return func() { isCorrected.Store(true) }, requests
}

func TestProbers_ownServerIsNoEvidence(t *testing.T) {
	byPort := awa.Node{Host: "dns1"}.WithTCP(ssh)
	for _, node := range []awa.Node{byPort, awa.Node{Host: "dns1"}.WithPing()} {
		for _, answer := range []error{nil, refused, errSilent} {
			withHost(t, ssh, func(h *host) {
				correct, _ := h.leadHere()
				h.setAnswers(answer, answer)
				h.node = node
				r := h.probe(5 * time.Second)
				if awa.CauseOf(r.Err) != awa.CauseCantPing || awa.StageOf(r.Err) != awa.StageReply || r.AnswersPing {
					h.Errorf("%s, the own server answers %v: got %+v, want no evidence", node.Kind(), answer, r)
				}
				correct()
				h.node = byPort
				h.setAnswers(nil, nil)
				h.node = node
				if r := h.probe(5 * time.Second); r.Err != nil && awa.CauseOf(r.Err) != awa.CauseCantPing {
					h.Errorf("%s, after the correction: got %v, which the own server has said", node.Kind(), r.Err)
				}
				<-time.After(awa.DefaultTCPInterval)
				if r := h.probe(5 * time.Second); r.Err != nil {
					h.Errorf("%s, long after the correction: got %v, want an answer", node.Kind(), r.Err)
				}
			})
		}
	}
}

// A name can have the node's address beside the wrong one.
func TestProbers_ownServerIsPaced(t *testing.T) {
	withHost(t, ssh, func(h *host) {
		_, requests := h.leadHere()
		h.setAnswers(nil, nil)
		h.wantAfter(0, "cant_ping, 0s old, tried [22]")
		h.wantAfter(time.Second, "cant_ping, 1s old, tried []")
		h.node = awa.Node{Host: h.node.Host}.WithPing()
		for range 20 {
			h.probe(time.Second)
		}
		if got := requests.Load(); got > 2 {
			h.Errorf("%d echo requests in a second, want at most 2", got)
		}
	})
}

func TestProbers_nameThatLedHereIsGone(t *testing.T) {
	withHost(t, ssh, func(h *host) {
		connect := func(_ context.Context, _ string, _ []awa.Port, done func(time.Duration, error)) {
			go done(0, &awa.PingError{Stage: awa.StageResolve, Err: awa.ErrNoSuchHost})
		}
		leadsHere := func(string) string { return "it resolved to 127.0.1.1" }
		h.table = probe.NewTable(h.Context(), probe.Config{Connect: connect, Echo: h.echo, LeadsHere: leadsHere})
		h.wantAfter(0, "no_such_host, 0s old, tried []")
	})
}
