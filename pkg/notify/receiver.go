package notify

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"syscall"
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
	Sender *Sender
	// Others, if not nil, asks other agents to send a text that this agent can't.
	Others func(context.Context, Text) error
}

// NewReceiver returns the Receiver of a Target.
func NewReceiver(t Target) URLReceiver { return URLReceiver{Target: t, Sender: &Sender{URL: t.URL}} }

// Check implements Receiver. It returns nil, because a service can only be tested by sending a message.
func (r URLReceiver) Check() error { return nil }

// Reach implements Receiver. It connects to the service, if the URL shows where that is.
func (r URLReceiver) Reach(ctx context.Context) error {
	addrs := r.URL.addresses()
	if len(addrs) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sendWithin)
	defer cancel()
	results := make(chan error, len(addrs))
	for _, addr := range addrs {
		go func() { results <- connect(ctx, addr) }()
	}
	var failure error
	reached := false
	for range addrs {
		if failure = <-results; failure == nil {
			reached = true
			cancel()
		}
	}
	if reached {
		return nil
	}
	return fmt.Errorf("%s: %s", r.URL, r.URL.causeOf(failure))
}

// connect returns nil if the host of addr answers. If it refuses, the message itself gets a quick and better error.
func connect(ctx context.Context, addr string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	switch {
	case err == nil:
		return conn.Close()
	case errors.Is(err, syscall.ECONNREFUSED):
		return nil
	}
	return err
}

// addresses returns the places of which one is the service, or nil if the URL doesn't show them or a proxy is set.
func (u URL) addresses() []string {
	parsed, err := url.Parse(u.open())
	if err != nil || !slices.Contains(hasHost, u.service()) || usesProxy(parsed.Host) {
		return nil
	}
	switch {
	case parsed.Port() != "":
		return []string{parsed.Host}
	case u.service() == "smtp", u.service() == "signal": // these have default ports of their own
		return nil
	}
	return []string{net.JoinHostPort(parsed.Hostname(), "443"), net.JoinHostPort(parsed.Hostname(), "80")}
}

func usesProxy(host string) bool {
	return slices.ContainsFunc([]string{"http", "https"}, func(scheme string) bool {
		proxy, err := http.ProxyFromEnvironment(&http.Request{URL: &url.URL{Scheme: scheme, Host: host}})
		return proxy != nil || err != nil
	})
}

// Tell implements Receiver.
func (r URLReceiver) Tell(ctx context.Context, m Message) error {
	text := m.TextFor(r.Resolved).plain()
	if text == (Text{}) {
		return nil
	}
	err := r.Sender.Send(ctx, text)
	if err == nil || r.Others == nil || ctx.Err() != nil || r.Others(ctx, text) == nil {
		return nil
	}
	return err
}
