package causes

import (
	"context"
	"log/slog"
	"sync"
	"testing/synctest"
	"time"

	"are-we-alive/agent/notify"
	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// observer is web1 with its notifications. The test decides when it sweeps and when it sends.
type observer struct {
	*cluster
	dispatcher *notify.Dispatcher
	inbox      inbox
	sweptAt    time.Time
	history    []awa.Event
	findings   []diagnosis.Finding // of the last sweep
	// impatient ends each sweep as soon as all agents but one have answered.
	impatient bool
}

func newObserver(c *cluster) *observer {
	o := &observer{cluster: c, inbox: make(inbox)}
	o.dispatcher = notify.NewDispatcher(notify.Agent{UID: c.web1.node.UID, Store: noDisk{}, Clock: c.now,
		Log: slog.New(slog.DiscardHandler)})
	o.dispatcher.SetChannels([]notify.Channel{{ID: "script", To: o.inbox, IsScript: true}})
	return o
}

// sweepInterval is the interval that the dispatcher is given after the clock has jumped, so that the jump doesn't
// count as a gap in the watch.
const sweepInterval = time.Hour

// sweep makes a background sweep, and passes it on as package daemon does.
func (o *observer) sweep() {
	for _, a := range o.agents {
		if ip := a.fault().callsAs; ip != "" {
			o.web1.watcher.RecordCall(awa.Caller{UID: a.node.UID, Instance: a.Self().Instance, Addr: a.node.Addr(), IP: ip})
		}
		if a.node.Name == behindNAT && !a.fault().isMute {
			go o.web1.watcher.CheckIn(awa.Caller{UID: a.node.UID}, a.Self())
			synctest.Wait()
		}
	}
	if o.impatient {
		o.sweepImpatiently()
	} else {
		o.web1.sweep()
	}
	events := o.takeEvents()
	o.history = append(o.history, events...)
	o.dispatcher.AddEvents(events)

	known := o.web1.known()
	status := known.Status
	status.Health = known.Facts()
	o.findings = diagnosis.Diagnose(status, o.now())
	interval := 100 * time.Millisecond // so that messages are due soon
	if o.now().Sub(o.sweptAt) > 10*time.Second {
		interval = sweepInterval
	}
	o.sweptAt = o.now()
	o.dispatcher.AddSweep(notify.Sweep{Status: status, Findings: o.findings, Interval: interval})
}

func (o *observer) sweepImpatiently() {
	ctx, cancel := context.WithCancel(o.t.Context())
	defer cancel()
	missing := len(o.agents)
	o.mu.Lock()
	o.heard = func() {
		missing--
		if missing == 1 {
			cancel()
		}
	}
	o.mu.Unlock()
	o.web1.keep(watch.Result{At: o.now(), Nodes: o.web1.watcher.Sweep(ctx)})
}

// repair removes all faults, and lets enough time pass for flapping to end.
func (o *observer) repair() {
	for _, a := range o.agents {
		var healthy fault
		if len(a.Self().Checks) > 0 { // without a result, the check would count as removed
			healthy.answer = raid(awa.CheckOK, "md0 clean")
		}
		a.set(healthy)
	}
	o.impatient = false
	o.advance(6 * time.Minute)
	o.sweep()
	o.advance(time.Minute)
	o.sweep()
}

// isAlarm reports whether a finding must be sent.
func isAlarm(f diagnosis.Finding) bool {
	return f.Severity != awa.SeverityOK && f.Grace.IsZero() && f.Cause != diagnosis.NotAsked
}

// send runs the dispatcher until it has sent one more message, and returns that. It keeps sweeping meanwhile, because
// an agent that may be cut off sends only after a sweep that follows its probe.
func (o *observer) send() notify.Message {
	ctx, cancel := context.WithCancel(o.t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { o.dispatcher.Run(ctx) })
	const maxSweeps = 200 // a read-only list waits for three minutes
	for range maxSweeps {
		select {
		case m := <-o.inbox:
			synctest.Wait() // until the dispatcher has recorded the delivery
			return m
		case <-time.After(awa.DefaultPingTimeout):
			o.sweep()
		}
	}
	o.t.Fatalf("Dispatcher.Run sent nothing in %d sweeps with the causes %v, want a message", maxSweeps,
		causesOf(o.findings))
	return notify.Message{}
}

// inbox is a notify.Receiver that stands in for the on_event script.
type inbox chan notify.Message

func (inbox) Check() error { return nil }

func (in inbox) Deliver(ctx context.Context, m notify.Message) error {
	select {
	case in <- m:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
