package probe

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
)

const (
	// widenAfter is the silence after which all ports are tried, the first one again. It is above the round trip to
	// another continent, and differs from the second after which the kernel repeats a SYN.
	widenAfter = 800 * time.Millisecond
	// pingTimeout is how long an attempt waits for an answer to its ping.
	pingTimeout = time.Second
)

// attempt tries the first port of a server, and the others only if that fails. It pings the server meanwhile.
type attempt struct {
	cfg   Config
	pings *pinger
	call  Call
	ports []awa.Port
	// An answer to ping from before pingCountsFrom may be from before the server died.
	pingCountsFrom time.Time
	// done is called once. open is 0 unless a port answered.
	done func(r Result, open awa.Port)

	ctx    context.Context
	cancel context.CancelFunc

	mu         sync.Mutex
	timer      *time.Timer
	hasWidened bool
	connecting int // connections under way
	isPinging  bool
	result     Result
	openPort   awa.Port
	isDone     bool
}

// start begins the attempt, which ends at the deadline or with life.
func (a *attempt) start(life context.Context, deadline time.Time) {
	a.ctx, a.cancel = context.WithDeadline(life, deadline)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.timer = time.AfterFunc(widenAfter, func() {
		a.update(func() { a.widen(a.ports) })
	})
	a.connect(a.ports[0])
	a.ping(life)
}

// connect tries a port. The caller holds mu.
func (a *attempt) connect(port awa.Port) {
	a.connecting++
	began := time.Now()
	a.cfg.Connect(a.ctx, a.call.Node.Host, []awa.Port{port}, func(handshake time.Duration, err error) {
		// Unlike the whole call, the handshake has no name lookup and no wait for a processor.
		a.update(func() { a.connected(port, cmp.Or(handshake, time.Since(began)), err) })
	})
}

// connected records how a connection ended. The first failure decides, unless a port could not be tried.
func (a *attempt) connected(port awa.Port, rtt time.Duration, err error) {
	a.connecting--
	if err == nil {
		a.result = Result{RTT: rtt}
		a.openPort = port
		return
	}
	if a.result.Err == nil || errors.Is(err, awa.ErrShortage) {
		a.result.Err = err
	}
	if awa.StageOf(err) == awa.StageConnect {
		a.widen(a.ports[1:])
	}
}

// widen tries more ports, unless it has done so before. The caller holds mu.
func (a *attempt) widen(ports []awa.Port) {
	if a.hasWidened || a.ctx.Err() != nil {
		return
	}
	a.hasWidened = true
	for _, port := range ports {
		a.connect(port)
	}
}

// ping pings the server. That continues after a port has answered. The caller holds mu.
func (a *attempt) ping(life context.Context) {
	a.isPinging = true
	ctx, cancel := context.WithTimeout(life, pingTimeout)
	a.pings.probe(ctx, a.call, func(r Result) {
		cancel()
		a.update(func() {
			a.isPinging = false
			a.result.AnswersPing = r.isAnswer() && r.Age <= time.Since(a.pingCountsFrom)
		})
	})
}

// update makes a change under mu, and calls done if the result is then known. Later changes are ignored.
func (a *attempt) update(change func()) {
	a.mu.Lock()
	if a.isDone {
		a.mu.Unlock()
		return
	}
	change()
	isSilent := awa.CauseOf(a.result.Err) == awa.CauseNoAnswer
	awaitsPing := isSilent && a.isPinging
	hasFailed := a.connecting == 0 && !awaitsPing
	isDone := a.openPort != 0 || hasFailed
	a.isDone = isDone
	a.mu.Unlock()
	if isDone {
		a.timer.Stop()
		a.cancel()
		a.result.AnswersPing = a.result.AnswersPing && isSilent
		a.done(a.result, a.openPort)
	}
}
