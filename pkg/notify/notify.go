// Package notify sends the cluster's problems to phones and chats, by the URLs of notify
// in the configuration. This package is for the agent only.
//
// It owns what a message says, and how it is sent, by this agent or by another (Dispatcher).
// Package events decides when and what: each Target is its own events.Receiver, so a failing service delays no other.
//
// # What leaves the server
//
// github.com/nicholas-fedor/shoutrrr sends, and is named here alone. Each text is made plain before, since names and causes
// may come from outside: none of it is markup to a service, or calls its users. An URL shows its secrets to nobody but
// the service; errors are cleaned of them.
package notify

import (
	"context"

	"are-we-alive/pkg/events"
)

// Receiver tells the people of a Target. It implements events.Receiver.
type Receiver struct {
	Target
	Sender *Sender
	// Others is asked to send what this server can't; nil is nobody.
	Others func(context.Context, Text) error
}

var _ events.Receiver = Receiver{}

// NewReceiver returns the Receiver of a Target.
func NewReceiver(t Target) Receiver { return Receiver{Target: t, Sender: &Sender{URL: t.URL}} }

// Check implements events.Receiver. Whether a service takes messages is only known once it was sent one.
func (r Receiver) Check() error { return nil }

// Tell implements events.Receiver.
func (r Receiver) Tell(ctx context.Context, m events.Message) error {
	text := TextOf(m, r.Resolved).plain()
	if text == (Text{}) {
		return nil
	}
	err := r.Sender.Send(ctx, text)
	if err == nil || r.Others == nil || ctx.Err() != nil || r.Others(ctx, text) == nil {
		return nil
	}
	return err
}
