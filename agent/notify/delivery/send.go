package delivery

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	// sendWithin is how long it may take to connect and to write a request.
	sendWithin = 15 * time.Second
	// answerWithin is how long a service may take to answer. It is long, because giving up leads to a second copy.
	answerWithin = 45 * time.Second
	// MaxSend is how long Send takes at most.
	MaxSend = sendWithin + answerWithin
)

// Check validates a notify URL without using the network. The error continues a sentence whose subject is the URL.
func (u URL) Check() error { return u.check(new(ignoredParts)) }

func (u URL) check(ignored *ignoredParts) error {
	if u.service() == "smtp" {
		return u.checkMail(ignored)
	}
	_, err := u.requests(Test("check"), ignored)
	return err
}

// Sender sends to one URL. It is safe for concurrent use.
type Sender struct {
	URL  URL
	Dial Dial

	network *network // nil for the real one
}

// Send sends a text and waits until the service accepts it, for at most MaxSend. It never sends a text twice. The error
// contains no secrets, and may wrap ErrUnconfirmed or a *BusyError. See also IsRefusal and Detailed.
func (s *Sender) Send(ctx context.Context, text Text) error {
	text = text.Plain()
	if s.URL.service() == "smtp" {
		return s.URL.sendMail(ctx, s.Dial, text)
	}
	requests, err := s.URL.requests(text, new(ignoredParts))
	if err != nil {
		return fmt.Errorf("%s %w", s.URL, err)
	}
	network := s.network
	if network == nil {
		network = realNetwork(s.Dial)
	}
	ctx, cancel := context.WithTimeout(ctx, network.sendWithin+network.answerWithin)
	defer cancel()
	return network.sendAll(ctx, s.URL, requests)
}

// sendAll sends requests and those that follow from them, and returns the first error. A recipient that fails doesn't
// keep the text from the others, unless the service asks for a pause.
func (n *network) sendAll(ctx context.Context, u URL, requests []request) error {
	var first error
	for _, r := range requests {
		send := n.send
		if r.login != nil {
			send = n.sendLoggedIn
		}
		got, err := send(ctx, u, r)
		if err == nil && r.then != nil {
			err = n.sendAll(ctx, u, r.then(got))
		}
		if _, busy := errors.AsType[*BusyError](err); busy {
			return err
		}
		if first == nil {
			first = err
		}
	}
	return first
}
