package probe

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/resolve"
)

const (
	// renewAfter is the age at which a website's name is looked up again, however many names the agent keeps.
	renewAfter = 4 * time.Minute
	// renewalWait is how long the confirmation of a failure waits for a new lookup.
	renewalWait = 2 * time.Second
	// lookupGrace is how long the lookups of a name may fail before that is a problem. It ends between two turns, so
	// that all websites have the problem in the same turn, the tenth.
	lookupGrace = 10*turnEvery - turnEvery/2
	// cachedFor is how long a resolver is expected to answer from its cache after it has lost its own line.
	cachedFor = 5 * time.Minute
)

// Lookup returns the addresses of a host name, as api.Names.Addresses does with that renewal.
type Lookup func(ctx context.Context, host string, renewal *resolve.Renewal) ([]string, error)

// siteNames looks up the names of websites. While name servers fail, it returns the last addresses. After lookupGrace, it
// tells whose name servers those are: the website's if another name can be looked up, and otherwise the agent's.
type siteNames struct {
	lookup Lookup

	mu      sync.Mutex
	foundAt time.Time // the start of the latest lookup that a name server has answered
	failing map[string]*failingName
}

// failingName is a name whose lookups fail.
type failingName struct {
	since, usedAt time.Time
	// otherFoundAt is when another name was first found although this one had failed for cachedFor, or zero.
	otherFoundAt time.Time
}

var errDeadDomain = &awa.PingError{Stage: awa.StageResolve, Err: errors.New("the name servers of its domain fail")}

func newSiteNames(lookup Lookup) *siteNames {
	return &siteNames{lookup: lookup, failing: map[string]*failingName{}}
}

// addresses returns the addresses of a host. If doubtedAt is not zero, it waits briefly for a lookup from after that time.
func (n *siteNames) addresses(ctx context.Context, host string, doubtedAt time.Time) ([]string, error) {
	renewal := n.renewalOf(host, doubtedAt)
	addrs, err := n.lookup(ctx, host, &renewal)
	if n.record(host, renewal) {
		return nil, errDeadDomain
	}
	return addrs, err
}

// noAddressError is the error of a website that was not tried for lack of an address.
type noAddressError struct{}

func (noAddressError) Error() string { return "can't look up the name" }

func (noAddressError) Is(target error) bool { return target == awa.ErrCantPing }

var errNoFreshAddress = &awa.PingError{Stage: awa.StageResolve, Err: noAddressError{}}

// freshAddresses is addresses for a spare. It doesn't know for how long the lookups have failed, so its answer from the last
// addresses would outvote the watchers' verdict on a dead domain.
func (n *siteNames) freshAddresses(ctx context.Context, host string, doubtedAt time.Time) ([]string, error) {
	renewal := resolve.Renewal{Before: cmp.Or(doubtedAt, time.Now().Add(-renewAfter)), Wait: renewalWait}
	addrs, err := n.lookup(ctx, host, &renewal)
	if renewal.HasFailed || renewal.LookedUp.Before(renewal.Before) {
		return nil, errNoFreshAddress
	}
	return addrs, err
}

func (n *siteNames) renewalOf(host string, doubtedAt time.Time) resolve.Renewal {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case n.failing[host] != nil: // waiting would only delay the request
		return resolve.Renewal{Before: time.Now().Add(-turnEvery / 2)}
	case !doubtedAt.IsZero():
		return resolve.Renewal{Before: doubtedAt, Wait: renewalWait}
	}
	return resolve.Renewal{Before: time.Now().Add(-renewAfter)}
}

// record notes how the last lookup of a name went, and reports whether its own name servers are dead. That takes a failure
// after another name was found, because the agent's name servers may just have returned.
func (n *siteNames) record(host string, last resolve.Renewal) (isDead bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(n.failing, func(_ string, f *failingName) bool { return now.Sub(f.usedAt) > renewAfter })
	if !last.HasFailed {
		delete(n.failing, host)
		if last.UsedNameServer && last.LookedUp.After(n.foundAt) {
			n.foundAt = last.LookedUp
		}
		return false
	}
	if n.failing[host] == nil {
		n.failing[host] = &failingName{since: last.LookedUp}
	}
	f := n.failing[host]
	f.usedAt = now
	if f.otherFoundAt.IsZero() && n.foundAt.Sub(f.since) > cachedFor {
		f.otherFoundAt = n.foundAt
	}
	return now.Sub(f.since) >= lookupGrace && !f.otherFoundAt.IsZero() && last.LookedUp.After(f.otherFoundAt)
}

// failsWithAll reports whether a name can't be looked up, and no name could for about lookupGrace.
func (n *siteNames) failsWithAll(host string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.failing[host] == nil {
		return false
	}
	for _, f := range n.failing {
		if time.Since(f.since) >= lookupGrace && n.foundAt.Sub(f.since) <= cachedFor {
			return true
		}
	}
	return false
}
