package events

import (
	"context"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"are-we-alive/pkg/awa"
)

const (
	// stands is how many sweeps a change must last before it is sent.
	stands = 2
	// nearly is how close to its delay (see SetReceiver) a change must be for other changes to wait for it.
	nearly = 10 * time.Second
	// settles is the time after which another agent is assumed to have sent a change.
	settles = time.Minute
	// firstPause and lastPause bound the backoff after failed runs.
	firstPause, lastPause = 10 * time.Second, 5 * time.Minute
	// failsFor is how long notifications must fail before that becomes a health code.
	failsFor = 20 * time.Second
)

// Memory stores each way's open problems across restarts. A way is a notification channel.
type Memory interface {
	Notified(way string) ([]byte, error)
	KeepNotified(way string, b []byte) error
}

// Receiver delivers messages. Program is an example.
type Receiver interface {
	// Check returns an error if messages can't be delivered now.
	Check() error
	// Tell delivers a message. After an error, its whole content is sent again.
	Tell(context.Context, Message) error
}

// Sweep is what a background sweep saw.
type Sweep struct {
	Cluster, Agent string
	ClusterName    string // display name, "" for none
	Isolated       bool   // this agent reaches no other agent
	Duty           bool   // this agent is on duty and sends notifications
	Leader         string // the name of the leader, "" when none answers
	Notified       bool   // the leader reports that it can send notifications
	At             time.Time
	Nodes          []awa.NodeStatus // sorted by id
	Conditions     []awa.Condition
}

// Notifier sends changes of the open problems to a Receiver. It is safe for concurrent use.
type Notifier struct {
	store   Memory
	way     string
	log     *slog.Logger
	waiting atomic.Bool             // a Send waits for running
	running chan struct{}           // holds a token during Send
	kept    problems                // what Memory has; guarded by running
	trouble atomic.Pointer[trouble] // nil until the Receiver was checked

	mu      sync.Mutex
	to      Receiver
	repeat  time.Duration
	after   time.Duration        // see SetReceiver
	sweep   Sweep                // the latest sweep
	leader  string               // the leader in that sweep
	since   time.Time            // since when that leader has been able to notify
	events  map[uint64]awa.Event // each node's latest event, until it is sent
	open    problems
	changes map[subject]*change // differences between the cluster and open
	waited  bool                // the run was already delayed once for more nodes
	told    time.Time           // last successful run; zero if none since coming on duty
	next    time.Time           // earliest time of the next run
	pause   time.Duration       // backoff after the next failed run
}

// trouble records why notifications fail, and since when.
type trouble struct {
	since time.Time
	text  string // "" while nothing is known to be wrong
}

// NewNotifier returns the Notifier of a way. Call SetReceiver before Send.
func NewNotifier(store Memory, way string, log *slog.Logger) *Notifier {
	n := &Notifier{store: store, way: way, log: log, events: map[uint64]awa.Event{}, open: problems{},
		changes: map[subject]*change{}, running: make(chan struct{}, 1)}
	b, err := store.Notified(way)
	if err == nil && len(b) > 0 {
		err = n.open.decode(b)
	}
	if err != nil {
		log.Warn("can't read which notifications were sent, and may repeat some", "error", err)
	}
	n.kept = maps.Clone(n.open)
	return n
}

// SetReceiver replaces the Receiver. after is how long a problem must last before it is sent. repeat is the
// interval between reminders, or 0 for none.
func (n *Notifier) SetReceiver(to Receiver, repeat, after time.Duration) {
	n.mu.Lock()
	n.to, n.repeat, n.after, n.next, n.pause = to, repeat, after, time.Time{}, firstPause
	n.mu.Unlock()
	n.trouble.Store(nil)
	n.note(to.Check())
}

// Trouble reports whether notifications currently work. why is the error once they have failed for failsFor,
// otherwise "".
func (n *Notifier) Trouble() (why string, able bool) {
	t := n.trouble.Load()
	if t == nil || time.Since(t.since) < failsFor {
		return "", t != nil && t.text == ""
	}
	return t.text, t.text == ""
}

// note records the result of a check or a run.
func (n *Notifier) note(err error) {
	if err == nil {
		n.trouble.Store(&trouble{})
		return
	}
	now, before := &trouble{time.Now(), err.Error()}, n.trouble.Load()
	if before != nil && before.text != "" {
		now.since = before.since
	}
	if before == nil || before.text != now.text {
		n.log.Warn("can't send notifications", "error", err)
	}
	n.trouble.Store(now)
}

// Add records events, which supply the details of later messages. It does not block.
func (n *Notifier) Add(all []awa.Event) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, e := range all {
		if e.Verdict != "" {
			e.At = e.At.UTC().Truncate(time.Millisecond) // the precision of a message
			n.events[e.NodeID] = e
		}
	}
}

// Swept processes a background sweep. It does not block.
func (n *Notifier) Swept(s Sweep) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(s.Nodes) == 0 {
		return
	}
	n.sweep = s
	n.follow(s)
}

// Send sends a message if one is due, and saves the open problems. Call it after each Swept. It waits for a call
// that is running, unless another call already waits and so will see the same sweep. Ending ctx cancels the run.
func (n *Notifier) Send(ctx context.Context) {
	if n.waiting.Swap(true) {
		return
	}
	n.running <- struct{}{}
	defer func() { <-n.running }()
	n.waiting.Store(false)
	defer n.keep()
	if ctx.Err() != nil {
		return
	}
	n.mu.Lock()
	to := n.to
	n.mu.Unlock()
	err := to.Check() // may block on the disk
	if err == nil {
		m, changes, idle := n.begin()
		switch {
		case m != nil:
			n.keep()
			if err = to.Tell(ctx, *m); ctx.Err() != nil {
				return // the next agent on duty sends it again
			}
			n.end(changes, err)
		case !idle:
			return
		}
	}
	n.note(err)
}

// keep saves the open problems to Memory if they changed.
func (n *Notifier) keep() {
	n.mu.Lock()
	open := maps.Clone(n.open)
	n.mu.Unlock()
	if reflect.DeepEqual(open, n.kept) {
		return
	}
	n.kept = open
	if err := n.store.KeepNotified(n.way, encode(slices.Collect(maps.Values(open)))); err != nil {
		n.log.Warn("can't store which notifications were sent, and may repeat some", "error", err)
	}
}
