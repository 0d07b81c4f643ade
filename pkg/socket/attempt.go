package socket

import (
	"context"
	"time"
)

// Attempt passes facts about one ping between api.Client and its caller, through the context. They matter if an earlier
// ping to the same agent is still unanswered, because the client may then hold the new ping back.
type Attempt struct {
	// IsSecond is set by the caller if the ping is sent beside an unanswered one, whose connection may be dead. It is then
	// not sent while the kernel shows that the agent is only slow.
	IsSecond bool
	// Waited is set by the client before it returns a result. It is how long the ping waited before it was sent.
	Waited time.Duration
}

// attemptKey is the context key that WithAttempt sets.
type attemptKey struct{}

// WithAttempt returns a context for one ping.
func WithAttempt(ctx context.Context, a *Attempt) context.Context {
	return context.WithValue(ctx, attemptKey{}, a)
}

// AttemptOf returns the value that WithAttempt has added to ctx, or a zero one.
func AttemptOf(ctx context.Context) *Attempt {
	if a, ok := ctx.Value(attemptKey{}).(*Attempt); ok {
		return a
	}
	return new(Attempt)
}
