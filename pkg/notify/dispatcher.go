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

// onEvent is the way to notify people by the on_event program. The others are the ids of URLs.
const onEvent = ""

// Agent is what a Dispatcher needs of its agent. All fields must be set.
type Agent struct {
	UID   string
	Store Store
	// Voters returns the uids of the voters.
	Voters func() []string
	// Ask has the agent at an address send a text.
	Ask func(ctx context.Context, addr string, n awa.Notice) error
	Log *slog.Logger
}

// Store keeps over restarts what people were told in each way.
type Store interface {
	Notified(way string) ([]byte, error)
	KeepNotified(way string, b []byte) error
}

// Dispatcher runs all ways to notify people. Each has its own Notifier, so that one that fails delays no other.
// It is safe for concurrent use.
type Dispatcher struct {
	agent   Agent
	changed chan struct{}   // holds a token when there is a new way
	beats   chan URL        // capacity 1: a call is due
	deputy  atomic.Uint32   // which of the other agents is asked first
	asked   ratelog.Limiter // lines that another agent has notified people
	notices notices         // sent for other agents

	mu        sync.Mutex
	all       map[string]*notifier // by way
	senders   map[string]sender    // by the id of the URL
	heartbeat URL
	nodes     []awa.NodeStatus // of the last sweep
	silent    time.Time        // since when the leader has known no URLs
	beaten    time.Time        // when the heartbeat was due last
}

// sender sends a text to a URL.
type sender func(context.Context, Text) error

// notifier is one of them.
type notifier struct {
	*events.Notifier
	end context.CancelFunc // nil until it runs
}

// memory is the events.Memory of one way.
type memory struct {
	store Store
	way   string
}

var _ events.Memory = memory{}

// Notified implements events.Memory.
func (m memory) Notified() ([]byte, error) { return m.store.Notified(m.way) }

// KeepNotified implements events.Memory.
func (m memory) KeepNotified(b []byte) error { return m.store.KeepNotified(m.way, b) }

// NewDispatcher returns a Dispatcher without any way to notify people.
func NewDispatcher(agent Agent) *Dispatcher {
	return &Dispatcher{agent: agent, changed: make(chan struct{}, 1), beats: make(chan URL, 1), all: map[string]*notifier{}}
}

// SetOnEvent has another program run when something happens, "" for none, and again after some time while something is
// wrong, 0 for never.
func (d *Dispatcher) SetOnEvent(program string, repeat time.Duration) {
	if program == "" {
		d.remove(onEvent)
		return
	}
	d.set(onEvent, events.Program{Path: program, Log: d.agent.Log}, repeat, 0)
}

// SetNotify has these told from now on, and nobody else except the on_event program. heartbeat is called while this agent
// leads and works; the zero URL is none.
func (d *Dispatcher) SetNotify(targets []Target, heartbeat URL) {
	senders := map[string]sender{heartbeat.ID(): func(ctx context.Context, _ Text) error { return heartbeat.Call(ctx) }}
	for _, t := range targets {
		id, to := t.URL.ID(), NewReceiver(t)
		to.Others = func(ctx context.Context, text Text) error {
			return d.askOthers(ctx, id, text, "can't reach the service: another agent sent the notification")
		}
		senders[id] = to.Sender.Send
		d.set(id, to, t.Repeat, t.After)
	}
	for _, way := range d.ways() {
		if way != onEvent && senders[way] == nil {
			d.remove(way)
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.senders, d.heartbeat = senders, heartbeat
}

// sender returns how to send to the URL with an id, nil when the configuration has none.
func (d *Dispatcher) sender(id string) sender {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.senders[id]
}

// set has a Receiver told from now on, in the place of the one that the way had.
func (d *Dispatcher) set(way string, to events.Receiver, repeat, after time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.all[way] == nil {
		d.all[way] = &notifier{Notifier: events.NewNotifier(memory{d.agent.Store, way}, d.agent.Log)}
	}
	d.all[way].SetReceiver(to, repeat, after)
	select {
	case d.changed <- struct{}{}:
	default:
	}
}

// remove ends a way, if there is such a one.
func (d *Dispatcher) remove(way string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if old := d.all[way]; old != nil && old.end != nil {
		old.end()
	}
	delete(d.all, way)
}

func (d *Dispatcher) ways() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Keys(d.all))
}

// HasURLs reports whether people are notified by URLs.
func (d *Dispatcher) HasURLs() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.all) > 1 || len(d.all) == 1 && d.all[onEvent] == nil
}

// each returns all Notifiers, the on_event program first.
func (d *Dispatcher) each() (all []*events.Notifier) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, way := range slices.Sorted(maps.Keys(d.all)) {
		all = append(all, d.all[way].Notifier)
	}
	return all
}

// Add passes on what happened.
func (d *Dispatcher) Add(all []awa.Event) {
	for _, one := range d.each() {
		one.Add(all)
	}
}

// Swept passes on a background sweep. It returns at once.
func (d *Dispatcher) Swept(s events.Sweep) {
	defer d.beat(s)
	voters := d.agent.Voters()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.nodes = s.Nodes
	urls := d.standIn(s, voters)
	for way, one := range d.all {
		if way == onEvent {
			one.Swept(s)
		} else {
			one.Swept(urls)
		}
	}
}

// Trouble says why people can't be notified in one of the ways, and whether they can be in all of them.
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

// Run runs them until ctx ends.
func (d *Dispatcher) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { d.keepBeating(ctx) })
	for {
		d.mu.Lock()
		for _, one := range d.all {
			if one.end == nil {
				ctx, end := context.WithCancel(ctx)
				one.end = end
				running.Go(func() { one.Run(ctx) }) // which returns nil
			}
		}
		d.mu.Unlock()
		select {
		case <-d.changed:
		case <-ctx.Done():
			return nil
		}
	}
}
