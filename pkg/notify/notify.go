// Package notify sends the cluster's problems to phones and chat services, using the URLs in the notify setting.
// This package is for the agent only.
//
// It owns the text of a message and its delivery, by this agent or another (Dispatcher). Package events decides
// what to send and when. Each Target has its own events.Receiver, so a failing service does not delay the others.
//
// # What leaves the server
//
// Messages are sent with github.com/nicholas-fedor/shoutrrr, which only this package imports. Names and causes may
// be untrusted, so markup and @-mentions are neutralized first. A URL's secrets go only to its service, and are
// removed from errors.
package notify

import (
	"context"

	"are-we-alive/pkg/events"
)

// Receiver sends messages to a Target. It implements events.Receiver.
type Receiver struct {
	Target
	Sender *Sender
	// Others, if not nil, asks other agents to send a text that this agent can't.
	Others func(context.Context, Text) error
}

var _ events.Receiver = Receiver{}

// NewReceiver returns the Receiver of a Target.
func NewReceiver(t Target) Receiver { return Receiver{Target: t, Sender: &Sender{URL: t.URL}} }

// Check implements events.Receiver. It returns nil, because a service can only be tested by sending a message.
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
