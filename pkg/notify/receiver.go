package notify

import (
	"context"

	"are-we-alive/pkg/delivery"
)

// Receiver delivers the messages of a channel.
type Receiver interface {
	// Check returns an error if this agent can't even try to deliver. It may block on the disk, but not on the network.
	Check() error
	// Reach returns an error if the network keeps messages from being delivered now. In doubt it returns nil.
	Reach(context.Context) error
	// Tell delivers a message. After an error, its whole content is sent again.
	Tell(context.Context, Message) error
}

// URLReceiver is the Receiver of a notify URL.
type URLReceiver struct {
	Target
	Sender *delivery.Sender
	// Others, if not nil, asks other agents to send a text that this agent can't.
	Others func(context.Context, delivery.Text) error
}

// NewReceiver returns the Receiver of a Target.
func NewReceiver(t Target) URLReceiver {
	return URLReceiver{Target: t, Sender: &delivery.Sender{URL: t.URL}}
}

// Check implements Receiver. It returns nil, because a service can only be tested by sending a message.
func (r URLReceiver) Check() error { return nil }

// Reach implements Receiver.
func (r URLReceiver) Reach(ctx context.Context) error { return r.URL.Reach(ctx) }

// Tell implements Receiver.
func (r URLReceiver) Tell(ctx context.Context, m Message) error {
	text := m.TextFor(r.Resolved).Plain()
	if text == (delivery.Text{}) {
		return nil
	}
	err := r.Sender.Send(ctx, text)
	if err == nil || r.Others == nil || ctx.Err() != nil || r.Others(ctx, text) == nil {
		return nil
	}
	return err
}
