package echo

import (
	"context"
	"errors"
	"time"

	"are-we-alive/pkg/awa"
)

// retryEvery is the time between two tries to send a request while there is a shortage.
const retryEvery = 300 * time.Millisecond

// ping does the work of Start, and returns the arguments for done.
func (s *Sender) ping(ctx context.Context, host string, sent func()) (rtt time.Duration, err error) {
	addrs, err := s.lookUp(ctx, host)
	if err != nil {
		return 0, err
	}
	answer := make(chan time.Duration, 1)
	tokens, err := s.send(ctx, addrs, answer)
	if err != nil {
		return 0, err
	}
	defer s.requests.remove(tokens...)
	sent()
	select {
	case rtt := <-answer:
		return rtt, nil
	case <-ctx.Done():
	}
	// A reply that has arrived counts, even if this process was too busy to read it in time.
	s.v4.readAll()
	s.v6.readAll()
	switch {
	case len(answer) > 0:
		return <-answer, nil
	case errors.Is(ctx.Err(), context.Canceled):
		return 0, &awa.PingError{Stage: awa.StageConnect, Err: context.Canceled}
	}
	return 0, &awa.PingError{Stage: awa.StageConnect, Err: silence{}}
}

// send writes a request to each address, and returns the tokens of those that have left. If a shortage keeps all of
// them from leaving, it tries again until ctx ends.
func (s *Sender) send(ctx context.Context, addrs []address, answer chan<- time.Duration) (tokens []token, err error) {
	failure := errTooLate
	for ctx.Err() == nil {
		worthRetrying := false
		for _, to := range addrs {
			t, err := s.write(to, answer)
			if err == nil {
				tokens = append(tokens, t)
			} else if !errors.Is(failure, awa.ErrCantPing) { // the address that was not tried may work
				failure = err
			}
			worthRetrying = worthRetrying || isShortage(err)
		}
		if len(tokens) > 0 {
			return tokens, nil
		}
		if !worthRetrying {
			return nil, SendError(failure)
		}
		select {
		case <-time.After(retryEvery):
		case <-ctx.Done():
		}
	}
	return nil, cantPing(failure)
}

// write sends one request.
func (s *Sender) write(to address, answer chan<- time.Duration) (token, error) {
	family := s.v6
	if to.ip.Is4() {
		family = s.v4
	}
	t := s.requests.add(request{to: to, sent: time.Now(), answer: answer})
	err := family.write(to, t)
	if err != nil {
		s.requests.remove(t)
	}
	return t, err
}
