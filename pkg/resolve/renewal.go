package resolve

import (
	"context"
	"time"
)

// Renewal asks Names.Renew for a newer lookup than Names.Addresses would make.
type Renewal struct {
	// Before is a time. If the name's last lookup began before it, another one is queued.
	Before time.Time
	// Wait is how long to wait for that lookup. With 0, it takes its turn among the paced lookups, and the caller gets
	// the addresses that are known.
	Wait time.Duration
}

// LastLookup describes the last lookup of a name that has ended.
type LastLookup struct {
	// Began is zero if no lookup has ended.
	Began time.Time
	// HasFailed is set if no name server has answered with addresses or a denial.
	HasFailed bool
	// UsedNameServer is set if the lookup has needed a query. A name in /etc/hosts has not.
	UsedNameServer bool
}

// Renew is like Addresses, but first looks host up again if its last lookup is too old for r. Without Keep,
// it ignores r and returns a zero LastLookup.
func (n *Names) Renew(ctx context.Context, host string, r Renewal) ([]string, LastLookup, error) {
	if !n.isKept.Load() {
		addrs, err := n.Addresses(ctx, host)
		return addrs, LastLookup{}, err
	}
	h, done := n.queueRenewal(host, r)
	if done != nil {
		select {
		case <-done:
		case <-time.After(r.Wait):
		case <-ctx.Done():
		}
	}
	addrs, err := n.Addresses(ctx, host)
	return addrs, n.lastLookup(h), err
}

// queueRenewal queues a lookup of host if the last one began before r.Before. done is closed when the lookup that is
// queued or running ends, and is nil if there is none.
func (n *Names) queueRenewal(host string, r Renewal) (h *hostName, done <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	h = n.getOrAdd(host)
	switch {
	case !h.began.Before(r.Before):
	case r.Wait > 0 && n.queue.remove(h, repeatLane): // it would wait for all other names there
		n.queue.add(h, firstLane)
		n.wakeKeeper()
	case r.Wait > 0, h.began.IsZero():
		n.enqueue(h, firstLane)
	default:
		n.enqueue(h, repeatLane)
	}
	return h, h.done
}

func (n *Names) lastLookup(h *hostName) LastLookup {
	n.mu.Lock()
	defer n.mu.Unlock()
	return LastLookup{Began: h.lookedUp, HasFailed: h.err != nil && !isNotFound(h.err), UsedNameServer: h.hasQueried.Load()}
}
