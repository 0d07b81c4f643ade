package notify

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/events"
	"are-we-alive/pkg/ratelog"
)

// onEvent is the way (notification channel) of the on_event program. All other ways are URL ids.
const onEvent = ""

// Agent is what a Dispatcher needs from its agent. All fields must be set.
type Agent struct {
	UID   string
	Store events.Memory
	// Voters returns the uids of the voters.
	Voters func() []string
	// Ask asks the agent at addr to send a notice.
	Ask func(ctx context.Context, addr string, n awa.Notice) error
	Log *slog.Logger
}

// Dispatcher runs all notification channels (ways). Each has its own Notifier, so a failing way does not delay the
// others. It is safe for concurrent use.
type Dispatcher struct {
	agent     Agent
	swept     chan struct{}   // holds a token when there was a sweep
	deputy    atomic.Uint32   // which of the other agents is asked first
	asked     ratelog.Limiter // limits log lines about messages sent by other agents
	beatFails atomic.Bool     // the last heartbeat failed

	mu        sync.Mutex
	ways      map[string]*events.Notifier
	senders   map[string]sender // by the id of the URL
	heartbeat URL
	sweep     events.Sweep // the latest
	silent    time.Time    // since when the leader has had no URLs
	beaten    time.Time    // when the last heartbeat was due
	notices   int          // sent for other agents since noticed
	noticed   time.Time
}

// sender sends a text to a URL.
type sender func(context.Context, Text) error

// NewDispatcher returns a Dispatcher with no ways.
func NewDispatcher(agent Agent) *Dispatcher {
	return &Dispatcher{agent: agent, swept: make(chan struct{}, 1)}
}

// Set replaces all ways. program is the on_event program, or "" for none, and repeat the interval between its reminders
// of open problems, or 0 for none. heartbeat, unless it is zero, is called while this agent is on duty and works.
func (d *Dispatcher) Set(program string, repeat time.Duration, targets []Target, heartbeat URL) {
	d.mu.Lock()
	defer d.mu.Unlock()
	ways := map[string]*events.Notifier{}
	add := func(way string, to events.Receiver, repeat, after time.Duration) {
		if ways[way] = d.ways[way]; ways[way] == nil {
			ways[way] = events.NewNotifier(d.agent.Store, way, d.agent.Log)
		}
		ways[way].SetReceiver(to, repeat, after)
	}
	if program != "" {
		add(onEvent, events.Program{Path: program, Log: d.agent.Log}, repeat, 0)
	}
	d.senders = map[string]sender{heartbeat.ID(): func(ctx context.Context, _ Text) error { return heartbeat.Call(ctx) }}
	for _, t := range targets {
		id, to := t.URL.ID(), NewReceiver(t)
		to.Others = func(ctx context.Context, text Text) error {
			return d.askOthers(ctx, id, text, "can't reach the service: another agent sent the notification")
		}
		d.senders[id] = to.Sender.Send
		add(id, to, t.Repeat, t.After)
	}
	d.ways, d.heartbeat = ways, heartbeat
}

// HasURLs reports whether any notify URL is configured.
func (d *Dispatcher) HasURLs() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.ways) > 1 || len(d.ways) == 1 && d.ways[onEvent] == nil
}

// each returns all Notifiers, the on_event program first.
func (d *Dispatcher) each() (all []*events.Notifier) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, way := range slices.Sorted(maps.Keys(d.ways)) {
		all = append(all, d.ways[way])
	}
	return all
}

// Add passes events to every Notifier.
func (d *Dispatcher) Add(all []awa.Event) {
	for _, one := range d.each() {
		one.Add(all)
	}
}

// Swept passes a background sweep to every Notifier. It does not block.
func (d *Dispatcher) Swept(s events.Sweep) {
	voters := d.agent.Voters()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.sweep = s
	urls := d.standIn(s, voters)
	for way, one := range d.ways {
		if way == onEvent {
			one.Swept(s)
		} else {
			one.Swept(urls)
		}
	}
	select {
	case d.swept <- struct{}{}:
	default:
	}
}

// Trouble returns the error of the first failing way. able reports whether there are ways and all of them work.
func (d *Dispatcher) Trouble() (why string, able bool) {
	all := d.each()
	able = len(all) > 0
	for _, one := range all {
		text, fine := one.Trouble()
		if able = able && fine; why == "" {
			why = text
		}
	}
	return why, able
}

// Run sends the notifications and the heartbeat that are due after each sweep. When ctx ends, it cancels them,
// waits for them and returns nil.
func (d *Dispatcher) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	for {
		select {
		case <-d.swept:
		case <-ctx.Done():
			return nil
		}
		for _, one := range d.each() {
			running.Go(func() { one.Send(ctx) })
		}
		if url, due := d.beatDue(); due {
			running.Go(func() { d.beat(ctx, url) })
		}
	}
}
