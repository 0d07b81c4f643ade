package daemon

import (
	"context"
	"slices"
	"time"

	"are-we-alive/agent/host"
	"are-we-alive/agent/list/backoff"
	"are-we-alive/pkg/awa"
)

// An address that join has chosen may be a DHCP lease. If it is gone, the agent takes the new address of that interface and
// subnet as its host. Package replica then registers it like any other new host, and so keeps a clone from taking the node.

// leasePoll is how often the agent looks at the addresses of its lease's interface.
const leasePoll = 10 * time.Second

// lease returns the lease of the configured host, or nil if join hasn't chosen that host.
func (d *Daemon) lease() *host.Lease {
	if d.cfg.HostName != "" {
		return readChosenHost(d.cfg.DataDir).Lease
	}
	return d.cfg.Lease
}

// resumeLease takes over the listed host if the agent has followed its lease there. It runs before the agent registers.
func (d *Daemon) resumeLease() {
	lease := d.lease()
	own, isListed := d.store.Agent(d.store.Meta().UID)
	if lease != nil && isListed && lease.Covers(own.Host) && !slices.Contains(lease.Addresses(), d.cfg.Host) {
		d.host.Store(&own.Host)
	}
}

// followLease follows the lease until ctx ends.
func (d *Daemon) followLease(ctx context.Context) error {
	lease := d.lease()
	var beside []string // the addresses that the interface had together with the host, such as floating ones
	for !d.cfg.OutboundOnly && (lease != nil || d.cfg.HostName != "") {
		current := *d.host.Load()
		if lease == nil && current != d.cfg.Host { // a joining server has chosen it
			lease = d.lease()
		}
		if lease != nil {
			present := lease.Addresses()
			if slices.Contains(present, current) {
				beside = present
			} else {
				d.moveTo(ctx, slices.DeleteFunc(present, func(addr string) bool { return slices.Contains(beside, addr) }))
			}
		}
		if err := backoff.Wait(ctx, leasePoll); err != nil {
			return err
		}
	}
	return nil
}

// moveTo makes a new address the host, if it is the only one and another agent reaches this process there.
func (d *Daemon) moveTo(ctx context.Context, fresh []string) {
	if len(fresh) != 1 {
		return
	}
	for reached := range d.askToReach(ctx, awa.Addr(fresh[0], d.cfg.Port)) {
		if reached.Instance == d.instance {
			d.log.Info("the address that join chose is gone: taking the new one", "host", fresh[0], "before", *d.host.Load())
			d.host.Store(&fresh[0])
			return
		}
	}
}
