package sim

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"are-we-alive/agent/probe/echo"
	"are-we-alive/pkg/awa"
)

// Packets, as the server of one process sends them. They are repeated after the times that Linux uses.

const (
	resendSYN     = time.Second + time.Millisecond
	resendSegment = 204 * time.Millisecond
)

// pause waits in simulated time.
func pause(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return ctx.Err()
	}
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func failed(stage awa.Stage, err error) error { return &awa.PingError{Stage: stage, Err: err} }

// arrives sends a packet of this process's connection to a server along a route, and reports whether it gets there.
func (p *process) arrives(to *server, along route) bool {
	m := p.w.now()
	if !p.runsIn(m) || !m.carries(p.server, to) {
		return false
	}
	loss := m.lossOf(along.from, along.to)
	if loss == 0 {
		return true
	}
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	return p.w.random.Float64() >= loss
}

func (p *process) there(to *server) route { return route{p.server, to} }
func (p *process) back(to *server) route  { return route{to, p.server} }

func (p *process) roundTrip(to *server) time.Duration { return p.w.now().roundTrip(p.server, to) }

// deliver sends a segment of a connection until it arrives, and reports whether it was sent more than once.
func (p *process) deliver(ctx context.Context, to *server, along route) (resent bool, err error) {
	for wait := p.roundTrip(to) + resendSegment; !p.arrives(to, along); wait *= 2 {
		resent = true
		if err := pause(ctx, wait); err != nil {
			return resent, err
		}
	}
	return resent, pause(ctx, p.roundTrip(to)/2)
}

// resolve returns the server that has a name or an address.
func (p *process) resolve(ctx context.Context, host string) (*server, error) {
	if s := p.w.byHost[host]; s.isOutboundOnly {
		p.w.t.Errorf("%s has tried to reach %s, which is outbound-only", p.server.name, s.name)
	}
	if s := p.w.byHost[host]; s.ip == host {
		return s, nil
	}
	to := p.w.byHost[host]
	_, err := p.names.Addresses(ctx, host)
	if err != nil && to.hasAgent() && p.names.IsUnresolved(host) {
		err = p.borrowAddress(to)
	}
	return to, err
}

// borrowAddress fails as a call to an agent without an address does. As package daemon does, the process gets the address
// from the other agents a second later.
func (p *process) borrowAddress(to *server) error {
	if len(p.names.Remembered(to.hostName())) > 0 {
		return nil
	}
	if p.state().linked {
		time.AfterFunc(time.Second, func() { p.names.Borrow(to.hostName(), to.ip) })
	}
	return failed(awa.StageResolve, &net.DNSError{Err: "i/o timeout", IsTimeout: true})
}

// connect opens a TCP connection.
func (p *process) connect(ctx context.Context, host string) error {
	to, err := p.resolve(ctx, host)
	if err != nil {
		return err
	}
	if p.w.now().of(to).unrouted {
		return failed(awa.StageConnect, syscall.EHOSTUNREACH)
	}
	if p.w.exceedsConnectionLimit(p.server, to) {
		return failed(awa.StageConnect, syscall.ECONNREFUSED)
	}
	isAnswered := func() bool {
		isDropped := p.w.now().of(to).dropsTCP || p.w.now().isShut(p.server, to)
		return !isDropped && p.arrives(to, p.there(to)) && p.arrives(to, p.back(to))
	}
	for wait := resendSYN; !isAnswered(); wait *= 2 {
		if err := pause(ctx, wait); err != nil {
			return failed(awa.StageConnect, err)
		}
	}
	isOpen := p.w.now().of(to).running
	if err := pause(ctx, p.roundTrip(to)); err != nil {
		return failed(awa.StageConnect, err)
	}
	if !isOpen {
		return failed(awa.StageConnect, syscall.ECONNREFUSED)
	}
	return nil
}

// exceedsConnectionLimit counts an attempt to connect, and reports whether "ufw limit" rejects it: it is the sixth from
// its server in 30 s. A rejected attempt counts twice, because both of that firewall's rules record it.
func (w *World) exceedsConnectionLimit(from, to *server) bool {
	const most, window = 5, 30 * time.Second
	if m := w.now(); from == to || !m.of(to).limitsConnections || !m.reaches(from, to) {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	attempts := w.attempts[route{from, to}]
	isRejected := attempts.add(window) > most
	if isRejected {
		attempts.add(window)
	}
	w.attempts[route{from, to}] = attempts
	return isRejected
}

// startKnock implements watch.Config.Knock.
func (p *process) startKnock(ctx context.Context, addr string, done func(error)) {
	host, _, _ := net.SplitHostPort(addr)
	to := p.w.byHost[host]
	go func() { done(p.connect(ctx, to.ip)) }()
}

// startConnect implements probe.Connect.
func (p *process) startConnect(ctx context.Context, host string, _ []awa.Port, done func(time.Duration, error)) {
	p.checkMayProbe(host)
	go func() { done(0, p.probePort(ctx, host)) }()
}

// probePort connects to a node without an agent, and records that for World.TakeProbes.
func (p *process) probePort(ctx context.Context, host string) error {
	if p.state().lacksDescriptors {
		return failed(awa.StageConnect, awa.ErrShortage)
	}
	err := p.connect(ctx, host)
	probe := Probe{From: p.server.name}
	if err == nil || errors.Is(err, syscall.ECONNREFUSED) {
		probe.Answered = time.Now()
	}
	p.w.noteProbe(host, probe)
	return err
}

// startEcho implements probe.Echo.
func (p *process) startEcho(ctx context.Context, host string, sent func(), done func(time.Duration, error)) {
	p.checkMayProbe(host)
	go func() { done(p.echo(ctx, host, sent)) }()
}

func (p *process) checkMayProbe(host string) {
	if to := p.w.byHost[host]; p.server.isOutboundOnly && !p.w.now().isBranchOf(p.server, to) {
		p.w.t.Errorf("%s is outbound-only, and has probed %s", p.server.name, to.name)
	}
}

func (p *process) echo(ctx context.Context, host string, sent func()) (rtt time.Duration, err error) {
	to, err := p.resolve(ctx, host)
	switch {
	case err != nil:
		return 0, err
	case p.state().cantPing:
		return 0, echo.OpenError(syscall.EACCES)
	case p.w.now().of(to).unrouted:
		return 0, echo.SendError(syscall.EHOSTUNREACH)
	}
	// The queue of a simulated process goes on during a pause, so these requests would add to the rate after it.
	isHeldUp := !p.runsIn(p.w.now())
	for !p.runsIn(p.w.now()) {
		if err := pause(ctx, time.Second); err != nil {
			return 0, echo.OpenError(err)
		}
	}
	sent()
	p.w.noteProbe(host, Probe{From: p.server.name, IsPing: true})
	if !isHeldUp {
		p.w.observe(func(j *Judge) { j.countPing(p.server, to) })
	}
	isAnswered := p.arrives(to, p.there(to)) && p.w.acceptsPing(to) && p.arrives(to, p.back(to))
	if isAnswered && !p.w.now().isShut(p.server, to) && pause(ctx, p.roundTrip(to)) == nil {
		return p.roundTrip(to), nil
	}
	<-ctx.Done()
	return 0, failed(awa.StageConnect, ctx.Err())
}

// acceptsPing reports whether the firewalls let a ping in to a server.
func (w *World) acceptsPing(s *server) bool {
	const networkBurst, serverBurst = 10, 5
	m := w.now()
	w.mu.Lock()
	defer w.mu.Unlock()
	passes := (s.hasAgent() || w.pings.take(m.pingLimit, networkBurst)) && s.pings.take(m.of(s).pingLimit, serverBurst)
	if !passes && w.judge != nil {
		w.judge.Counts[DroppedPings]++
	}
	return passes && !m.of(s).dropsPing
}

// bucket is the token bucket of iptables' --limit.
type bucket struct {
	used float64
	at   time.Time
}

// take reports whether a packet may pass. A rate of 0 means no limit.
func (b *bucket) take(perSecond int, burst float64) bool {
	if perSecond == 0 {
		return true
	}
	b.used = max(0, b.used-time.Since(b.at).Seconds()*float64(perSecond))
	b.at = time.Now()
	if b.used+1 > burst {
		return false
	}
	b.used++
	return true
}
