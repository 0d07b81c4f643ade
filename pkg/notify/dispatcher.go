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
	Store Store
	// Voters returns the uids of the voters.
	Voters func() []string
	// Ask asks the agent at addr to send a notice.
	Ask func(ctx context.Context, addr string, n awa.Notice) error
	Log *slog.Logger
}

// Store stores each way's open problems across restarts.
type Store interface {
	Notified(way string) ([]byte, error)
	KeepNotified(way string, b []byte) error
}

// Dispatcher runs all notification channels (ways). Each has its own Notifier, so a failing way does not delay the
// others. It is safe for concurrent use.
type Dispatcher struct {
	agent   Agent
	changed chan struct{}   // holds a token when there is a new way
	beats   chan URL        // capacity 1: a heartbeat is due
	deputy  atomic.Uint32   // which of the other agents is asked first
	asked   ratelog.Limiter // limits log lines about messages sent by other agents
	notices notices         // sent for other agents

	mu        sync.Mutex
	all       map[string]*notifier // by way
	senders   map[string]sender    // by the id of the URL
	heartbeat URL
	nodes     []awa.NodeStatus // of the last sweep
	silent    time.Time        // since when the leader has had no URLs
	beaten    time.Time        // when the last heartbeat was due
}

// sender sends a text to a URL.
type sender func(context.Context, Text) error

// notifier is the Notifier of one way.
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

// NewDispatcher returns a Dispatcher with no ways.
func NewDispatcher(agent Agent) *Dispatcher {
	return &Dispatcher{agent: agent, changed: make(chan struct{}, 1), beats: make(chan URL, 1), all: map[string]*notifier{}}
}

// SetOnEvent sets the on_event program, or removes it if program is "". repeat is the interval between reminders of
// open problems, or 0 for none.
func (d *Dispatcher) SetOnEvent(program string, repeat time.Duration) {
	if program == "" {
		d.remove(onEvent)
		return
	}
	d.set(onEvent, events.Program{Path: program, Log: d.agent.Log}, repeat, 0)
}

// SetNotify replaces the targets. It does not affect the on_event program. heartbeat, unless it is zero, is called
// while this agent is on duty and works.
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

// sender returns the sender for the URL with the given id, or nil if it is not configured.
func (d *Dispatcher) sender(id string) sender {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.senders[id]
}

// set adds a way or replaces its Receiver.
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

// remove stops and deletes a way, if it exists.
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

// HasURLs reports whether any notify URL is configured.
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

// Add passes events to every Notifier.
func (d *Dispatcher) Add(all []awa.Event) {
	for _, one := range d.each() {
		one.Add(all)
	}
}

// Swept passes a background sweep to every Notifier. It does not block.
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

// Run runs the Notifiers and the heartbeat until ctx ends.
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
				running.Go(func() { one.Run(ctx) }) // always returns nil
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
