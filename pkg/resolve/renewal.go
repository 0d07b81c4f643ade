package resolve

import (
	"context"
	"time"
)

// Renewal asks Names.Addresses for a newer lookup than it would make by itself, and returns how the name's last
// lookup went. It has an effect only after Names.Keep.
type Renewal struct {
	// Before is a time. If the name's last lookup began before it, another one is queued.
	Before time.Time
	// Wait is how long to wait for that lookup. With 0, it takes its turn among the paced lookups, and the caller gets
	// the addresses that are known.
	Wait time.Duration

	// LookedUp is set to the start of the name's last lookup that has ended, and is zero if none has. HasFailed is set
	// if no name server has answered that lookup with addresses or a denial.
	LookedUp  time.Time
	HasFailed bool
	// UsedNameServer is set if the name has needed a query. A name in /etc/hosts has not.
	UsedNameServer bool
}

// renewalKey is the context key that WithRenewal sets.
type renewalKey struct{}

// WithRenewal returns a context that passes r to Names.Addresses.
func WithRenewal(ctx context.Context, r *Renewal) context.Context {
	return context.WithValue(ctx, renewalKey{}, r)
}

// RenewalOf returns the Renewal of a context, or nil.
func RenewalOf(ctx context.Context) *Renewal {
	r, _ := ctx.Value(renewalKey{}).(*Renewal)
	return r
}
