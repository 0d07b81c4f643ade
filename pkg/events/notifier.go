package events

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"are-we-alive/pkg/awa"
)

const (
	// stands is for how many sweeps a change must hold.
	stands = 2
	// nearly is how much younger than SetReceiver wants a change may be for another one to wait for it.
	nearly = 10 * time.Second
	// settles is after what time the change that another agent has to tell was told.
	settles = time.Minute
	// firstPause and lastPause are the pauses after runs that failed.
	firstPause, lastPause = 10 * time.Second, 5 * time.Minute
	// failsFor is for how long nobody could be notified before that is a health code.
	failsFor = 20 * time.Second
)

// Memory keeps over restarts what people know.
type Memory interface {
	Notified() ([]byte, error)
	KeepNotified([]byte) error
}

// Receiver is who is told, such as a Program.
type Receiver interface {
	// Check returns why nobody can be told anything now, if so.
	Check() error
	// Tell passes on a message. After an error, all of it is passed on again.
	Tell(context.Context, Message) error
}

// Sweep is what a background sweep saw.
type Sweep struct {
	Cluster, Agent string
	ClusterName    string // how people call it, "" for no name
	Isolated       bool   // the agent reaches no other one
	Duty           bool   // it is the one that notifies
	Leader         string // the name of the leader, "" when none answers
	Notified       bool   // the leader says that it can notify people
	At             time.Time
	Nodes          []awa.NodeStatus // by id
	Conditions     []awa.Condition
}

// Notifier tells a Receiver of the open problems. It is safe for concurrent use.
type Notifier struct {
	store   Memory
	log     *slog.Logger
	news    chan struct{}           // holds a token when there was a sweep
	trouble atomic.Pointer[trouble] // nil until the Receiver was checked

	mu      sync.Mutex
	to      Receiver
	repeat  time.Duration
	after   time.Duration        // see SetReceiver
	sweep   Sweep                // the last one
	leader  string               // of sweep
	since   time.Time            // since when it has been able to notify people
	events  map[uint64]awa.Event // the last one of each node, until people know of it
	open    problems
	changes map[subject]*change // how what is differs from open
	waited  bool                // for further nodes
	unkept  bool                // Memory does not know open as it is
	told    time.Time           // when the last run on duty succeeded; zero when there was none since it came on duty
	next    time.Time           // no run before that
	pause   time.Duration       // after the next run that fails
}

// trouble is why nobody can be notified.
type trouble struct {
	since time.Time
	text  string // "" while nothing is known to be wrong
}

// NewNotifier makes a Notifier. Call SetReceiver before Run.
func NewNotifier(store Memory, log *slog.Logger) *Notifier {
	n := &Notifier{store: store, log: log, news: make(chan struct{}, 1), events: map[uint64]awa.Event{},
		open: problems{}, changes: map[subject]*change{}}
	b, err := store.Notified()
	if err == nil && len(b) > 0 {
		err = n.open.decode(b)
	}
	if err != nil {
		log.Warn("can't read which notifications were sent, and may repeat some", "error", err)
	}
	return n
}

// SetReceiver sets who is told from now on. A problem is told once it has lasted for after, and again every repeat,
// 0 for never.
func (n *Notifier) SetReceiver(to Receiver, repeat, after time.Duration) {
	n.mu.Lock()
	n.to, n.repeat, n.after, n.next, n.pause = to, repeat, after, time.Time{}, firstPause
	n.mu.Unlock()
	n.trouble.Store(nil)
	n.note(to.Check())
}

// Trouble says why people can't be notified, "" when nothing has been wrong for a while, and whether they can be.
func (n *Notifier) Trouble() (why string, able bool) {
	t := n.trouble.Load()
	if t == nil || time.Since(t.since) < failsFor {
		return "", t != nil && t.text == ""
	}
	return t.text, t.text == ""
}

// note notes whether people can be notified.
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

// Add takes in what happened, for the words of a message. It returns at once.
func (n *Notifier) Add(all []awa.Event) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, e := range all {
		if e.Verdict != "" {
			e.At = e.At.UTC().Truncate(time.Millisecond) // as in a message
			n.events[e.NodeID] = e
		}
	}
}

// Swept takes in a background sweep. It returns at once.
func (n *Notifier) Swept(s Sweep) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(s.Nodes) == 0 {
		return
	}
	n.sweep = s
	n.follow(s)
	select {
	case n.news <- struct{}{}:
	default:
	}
}

// Run tells people until ctx ends, when the run under way is ended too. It returns nil.
func (n *Notifier) Run(ctx context.Context) error {
	for {
		select {
		case <-n.news:
			n.tell(ctx)
		case <-ctx.Done():
			return nil
		}
	}
}

// tell makes a run if there is something to tell.
func (n *Notifier) tell(ctx context.Context) {
	n.keep()
	n.mu.Lock()
	to := n.to
	n.mu.Unlock()
	err := to.Check() // which may wait for a disk
	if err == nil {
		m, changes, idle := n.begin()
		switch {
		case m != nil:
			n.keep()
			if err = to.Tell(ctx, *m); ctx.Err() != nil {
				return // the next agent on duty tells it again
			}
			n.end(changes, err)
		case !idle:
			return
		}
	}
	n.note(err)
}

// keep passes to the Memory what people know.
func (n *Notifier) keep() {
	n.mu.Lock()
	b, unkept := []byte(nil), n.unkept
	if unkept {
		b = n.open.encode()
	}
	n.unkept = false
	n.mu.Unlock()
	if !unkept {
		return
	}
	if err := n.store.KeepNotified(b); err != nil {
		n.log.Warn("can't store which notifications were sent, and may repeat some", "error", err)
	}
}
