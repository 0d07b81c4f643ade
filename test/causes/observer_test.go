package causes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"are-we-alive/agent/host/command"
	"are-we-alive/agent/notify"
	"are-we-alive/agent/notify/delivery"
	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/testaid"
)

// observer is web1 with its notifications. The test decides when it sweeps and when it sends.
type observer struct {
	*cluster
	dispatcher *notify.Dispatcher
	inbox      string // the file to which the on_event script adds each message
	history    []awa.Event
	findings   []diagnosis.Finding // of the last sweep
	// impatient ends each sweep as soon as all agents but one have answered.
	impatient bool
}

func newObserver(c *cluster) *observer {
	dir := c.t.TempDir()
	o := &observer{cluster: c, inbox: filepath.Join(dir, "inbox")}
	script := filepath.Join(dir, "on-event")
	text := fmt.Sprintf("#!/bin/sh\nexec cat >>%s\n", command.Quote(o.inbox))
	testaid.NoError(c.t, testaid.WriteProgram(script, []byte(text), 0o700))
	o.dispatcher = notify.NewDispatcher(notify.Agent{UID: c.web1.node.UID, Store: noDisk{}, Clock: c.now,
		Log: slog.New(slog.DiscardHandler)})
	o.dispatcher.Set(script, 0, nil, delivery.URL{})
	return o
}

// sweepInterval is the interval that the dispatcher is given.
const sweepInterval = time.Hour

// sweep makes a background sweep, and passes it on as package daemon does.
func (o *observer) sweep() {
	for _, a := range o.agents {
		if ip := a.fault().callsAs; ip != "" {
			o.web1.watcher.Called(awa.Caller{UID: a.node.UID, Instance: a.Self().Instance, Addr: a.node.Addr(), IP: ip})
		}
	}
	if o.impatient {
		o.sweepImpatiently()
	} else {
		o.web1.sweep()
	}
	events := o.takeEvents()
	o.history = append(o.history, events...)
	o.dispatcher.Add(events)

	known := o.web1.known()
	status := known.Status
	status.Health = known.Facts()
	o.findings = diagnosis.Diagnose(status, o.now())
	// The clock jumps between sweeps, and a long interval keeps that from counting as a gap in the watch.
	o.dispatcher.Swept(notify.Sweep{Status: status, Findings: o.findings, Interval: sweepInterval})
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
		a.set(fault{})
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
func (o *observer) send() (m notify.Message) {
	testaid.NoError(o.t, os.WriteFile(o.inbox, nil, 0o600))
	ctx, cancel := context.WithCancel(o.t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { o.dispatcher.Run(ctx) })
	var line []byte
	swept := time.Now()
	testaid.Await(o.t, 4*o.pingTimeout, func() error {
		line, _ = os.ReadFile(o.inbox) // it is empty on error
		if strings.HasSuffix(string(line), "\n") && !o.isSending() {
			return nil
		}
		if len(line) == 0 && !o.isSending() && time.Since(swept) > o.pingTimeout {
			o.sweep()
			swept = time.Now()
		}
		return errors.New("no notification was sent")
	})
	testaid.NoError(o.t, json.Unmarshal(line, &m))
	return m
}

func (o *observer) isSending() bool {
	var self awa.Self
	o.dispatcher.Describe(&self)
	return slices.ContainsFunc(self.Channels, func(c awa.Channel) bool { return c.State == awa.ChannelSending })
}
