package delivery

import (
	"errors"
	"time"
)

// ErrUnconfirmed is in the error of a text that the service got, but didn't answer in time. It may have been delivered,
// so sending it again at once would only make copies.
var ErrUnconfirmed = errors.New("no answer in time")

// ErrBrokenOff is in the error of a test that had to leave a mail server without QUIT, as after a failed TLS handshake.
var ErrBrokenOff = errors.New("the session was broken off")

// ErrUnknownCheck is in the error of a Call that the service accepts, but doesn't count.
var ErrUnknownCheck = errors.New("it has no check with this id")

// unknownCheck is how Healthchecks says so, with status 200.
const unknownCheck = "OK (not found)"

// BusyError is the error of a service that asks for a pause, as with HTTP status 429.
type BusyError struct {
	// RetryAfter is how long the service wants to be left alone, or 0 if it doesn't say.
	RetryAfter time.Duration
	Err        error
}

// Error returns the text of Err.
func (e *BusyError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *BusyError) Unwrap() error { return e.Err }
