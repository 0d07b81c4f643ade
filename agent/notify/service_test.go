package notify

import (
	"context"
	"errors"
	"strings"
	"time"

	"are-we-alive/agent/notify/delivery"
)

// service is a fake notification service, the destination of a channel.
type service struct {
	name    string
	options options
	// isScript is set for an on_event script, which can't tell whether its receiver can be reached.
	isScript bool

	behavior behavior
	// brokenOn is a server whose attempts always fail, and missingOn one that can't even try.
	brokenOn, missingOn *server
	attempts            int
	failedAt            map[*server]time.Time // the start of each server's last attempt that the service rejected
	slowUntil           time.Time             // the end of the last attempt that the service was slow to confirm
	inbox               []arrival
	// delivered is called for each message, with world.mu held.
	delivered func(arrival)
}

// behavior is how a service treats messages.
type behavior string

const (
	accepts            behavior = ""
	isSlow             behavior = "is slow"
	refuses            behavior = "refuses"
	isBusy             behavior = "asks for a pause"
	hangs              behavior = "hangs"
	failsAfterDelivery behavior = "delivers, and reports a failure"
)

// slowAnswer is how long a slow service takes to confirm a message.
const slowAnswer = 20 * time.Second

// arrival is a message that has arrived.
type arrival struct {
	Message
	from *server
	// composed is when its sender began the attempt.
	composed, arrived time.Time
}

// addService adds a channel to some agents, or to all. Call it before begin.
func (w *world) addService(s *service, holders ...*server) *service {
	if len(holders) == 0 {
		holders = w.agents()
	}
	for _, h := range holders {
		h.channels = append(h.channels, s)
	}
	s.options.noDeputies = s.isScript
	s.delivered = func(arrival) {}
	s.failedAt = map[*server]time.Time{}
	w.services = append(w.services, s)
	return s
}

func (w *world) setBehavior(s *service, m behavior) {
	w.change("the service "+s.name+": "+string(m), func() { s.behavior = m })
}

// link is the Receiver that connects a server to a service.
type link struct {
	w    *world
	from *server
	to   *service
}

// Check implements Receiver.
func (l link) Check() error {
	l.w.mu.Lock()
	defer l.w.mu.Unlock()
	if l.to.missingOn == l.from {
		return errors.New("the script is missing")
	}
	return nil
}

// Reach implements Receiver.
func (l link) Reach(ctx context.Context) error {
	if l.to.isScript {
		return nil
	}
	return l.connect(ctx)
}

// connectWithin is how long an attempt waits for a connection.
const connectWithin = 15 * time.Second

// connect waits for the server's link, as a connection attempt does.
func (l link) connect(ctx context.Context) error {
	for range connectWithin / time.Second {
		l.w.mu.Lock()
		linked := l.from.linked
		l.w.mu.Unlock()
		if linked {
			return nil
		}
		if err := pause(ctx, time.Second); err != nil {
			return err
		}
	}
	return errors.New("no answer")
}

// Tell implements Receiver.
func (l link) Tell(ctx context.Context, m Message) error {
	d := arrival{Message: m, from: l.from, composed: time.Now()}
	if err := l.connect(ctx); err != nil {
		return err
	}
	l.w.mu.Lock()
	l.to.attempts++
	mood := l.to.behavior
	if l.to.brokenOn == l.from {
		mood = refuses
	}
	if mood == refuses || mood == hangs || mood == isBusy {
		l.to.failedAt[l.from] = time.Now()
	}
	if mood == isSlow {
		l.to.slowUntil = time.Now().Add(slowAnswer)
	}
	l.w.mu.Unlock()
	switch mood {
	case refuses:
		return errors.New("refused")
	case isBusy:
		return &delivery.BusyError{RetryAfter: 40 * time.Second, Err: errors.New("too many requests")}
	case hangs:
		return errors.Join(delivery.ErrUnconfirmed, pause(ctx, 45*time.Second))
	}
	l.deliver(d)
	switch mood {
	case failsAfterDelivery:
		return errors.New("hung up")
	case isSlow:
		return pause(ctx, slowAnswer)
	}
	return nil
}

func (l link) deliver(d arrival) {
	l.w.mu.Lock()
	defer l.w.mu.Unlock()
	d.arrived = time.Now()
	body := strings.ReplaceAll(d.Body, "\n", " / ")
	l.w.logf("    %s to %s: %s | %s | %s", d.Agent, l.to.name, d.Title, body, eventsText(d.Events))
	l.to.inbox = append(l.to.inbox, d)
	l.to.delivered(d)
}

// eventsText returns events in short: "n2 offline, n3 CHECK:raid cleared".
func eventsText(events []Event) string {
	var all []string
	for _, e := range events {
		all = append(all, strings.Join(strings.Fields(e.Node+" "+string(e.Code)+" "+string(e.Kind)), " "))
	}
	return strings.Join(all, ", ")
}

// pause waits in simulated time.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
