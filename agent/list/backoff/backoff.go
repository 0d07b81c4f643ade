// Package backoff provides growing delays between retries, up to a limit. Each pause is random within a quarter of its
// length, so that callers spread out. This package is for the agent only.
package backoff

import (
	"context"
	"math/rand/v2"
	"time"
)

// Backoff holds the pause before the next attempt. The zero Backoff is not usable; make
// one with New. It is not safe for concurrent use.
type Backoff struct {
	first, next, limit time.Duration
}

// New returns a Backoff whose pauses grow from first to limit.
func New(first, limit time.Duration) *Backoff { return &Backoff{first, first, limit} }

// Reset makes the next pause the first one again.
func (b *Backoff) Reset() { b.next = b.first }

// Next returns the pause before the next attempt, and makes the one after it about twice
// as long.
func (b *Backoff) Next() time.Duration {
	pause := b.next
	b.next = min(2*pause, b.limit)
	return pause*3/4 + rand.N(pause/2+1)
}

// Wait sleeps for the next pause. If ctx ends first, it returns ctx.Err().
func (b *Backoff) Wait(ctx context.Context) error { return Wait(ctx, b.Next()) }

// Wait sleeps for pause. If ctx ends first, it returns ctx.Err().
func Wait(ctx context.Context, pause time.Duration) error {
	t := time.NewTimer(pause)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Poll waits until condition returns true, with pauses that grow from first to limit. If ctx ends first, it returns
// ctx.Err().
func Poll(ctx context.Context, first, limit time.Duration, condition func() bool) error {
	b := New(first, limit)
	for !condition() {
		if err := b.Wait(ctx); err != nil {
			return err
		}
	}
	return nil
}
