package echo

import (
	"context"
	"errors"
	"fmt"
	"syscall"

	"are-we-alive/pkg/awa"
)

// Causes of awa.ErrCantPing that are not errors of the system.
var (
	errTooLate     = errors.New("too little time was left for an answer")
	errBuffersFull = errors.New("all send buffers are full")
)

// silence is the error of requests that were sent in time and not answered.
type silence struct{}

func (silence) Error() string { return "no answer in time" }
func (silence) Unwrap() error { return context.DeadlineExceeded }

// cantPing returns the error of a ping that proves nothing about the host.
func cantPing(cause error) error {
	if errors.Is(cause, awa.ErrCantPing) {
		return cause
	}
	return &awa.PingError{Stage: awa.StageConnect, Err: fmt.Errorf("%w: %w", awa.ErrCantPing, cause)}
}

// SendError returns the error of a ping whose requests the system refuses to send. As for a connection, a route or a
// firewall that is in the way means that this agent doesn't reach the host.
func SendError(cause error) error {
	if errors.Is(cause, awa.ErrCantPing) {
		return cause
	}
	return &awa.PingError{Stage: awa.StageConnect, Err: cause}
}

// OpenError returns the error of a request for which no socket can be opened. Unless that may soon be over, or the
// system lacks the address family, this agent isn't allowed to ping.
func OpenError(cause error) error {
	if isShortage(cause) || cause == syscall.EAFNOSUPPORT {
		return cause
	}
	return cantPing(cause)
}

// lookupError returns the error of a ping whose host name can't be looked up.
func lookupError(err error) error {
	if failed, ok := errors.AsType[*awa.PingError](err); ok {
		err = failed.Err
	}
	if errors.Is(err, awa.ErrShortage) {
		return cantPing(errors.New(err.Error())) // not wrapped, so that callers have only one local failure to handle
	}
	return &awa.PingError{Stage: awa.StageResolve, Err: err}
}

// isShortage reports whether err is a lack of buffers, memory or descriptors, which may soon be over.
func isShortage(err error) bool {
	switch err {
	case errBuffersFull, syscall.ENOBUFS, syscall.ENOMEM, syscall.EMFILE, syscall.ENFILE:
		return true
	}
	return false
}
