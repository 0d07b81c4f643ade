package daemon

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"are-we-alive/agent/list/backoff"
	"are-we-alive/pkg/awa"
)

// An agent at another site may be unable to look up the names of the others. It then borrows the address at which another
// agent reaches such a name. If no agent does, the failed lookup stays visible.

// borrowEvery is how often borrowAddresses looks for such names. Its pause for one name doubles from that up to rareRetry.
const borrowEvery = time.Second

// joinTime is how long after its start an agent looks without waiting for a sweep, because join is waiting for it.
const joinTime = 15 * time.Second

// borrowAddresses runs until ctx ends.
func (d *Daemon) borrowAddresses(ctx context.Context) error {
	type attempts struct{ first, last time.Time }
	var tried map[string]attempts // by host
	for backoff.Wait(ctx, borrowEvery) == nil {
		before := tried
		tried = map[string]attempts{}
		for _, n := range d.store.Agents() {
			if !d.names.IsUnresolved(n.Host) {
				continue
			}
			if seen, _ := d.seen(n); seen.Online {
				continue
			}
			a, wasTried := before[n.Host]
			if !wasTried {
				a.first = time.Now()
			}
			if !wasTried || time.Since(a.last) >= min(a.last.Sub(a.first), rareRetry) {
				d.borrowAddress(ctx, n)
				a.last = time.Now()
			}
			tried[n.Host] = a
		}
		if len(tried) == 0 && time.Since(d.started) > joinTime { // polling would wake an idle agent
			select {
			case <-d.lookupFailed:
			case <-ctx.Done():
			}
		}
	}
	return nil
}

func (d *Daemon) borrowAddress(ctx context.Context, n awa.Node) {
	for reached := range d.askToReach(ctx, n.Addr()) {
		// A server often has a loopback address for its own name.
		if ip, err := netip.ParseAddr(reached.IP); err == nil && ip.IsGlobalUnicast() {
			if !slices.Contains(d.names.Remembered(n.Host), ip.String()) {
				d.log.Info("can't look up an agent: using the address that others have", "name", n.Host, "addr", ip.String())
			}
			d.names.Borrow(n.Host, ip.String())
			return
		}
	}
}

// noteLookups wakes borrowAddresses if a sweep has an agent whose name is unresolved.
func (d *Daemon) noteLookups(nodes []awa.NodeStatus) {
	isUnresolved := func(n awa.NodeStatus) bool { return n.Node.UID != "" && d.names.IsUnresolved(n.Node.Host) }
	if slices.ContainsFunc(nodes, isUnresolved) {
		select {
		case d.lookupFailed <- struct{}{}:
		default:
		}
	}
}
