package daemon

import (
	"context"
	"net/netip"
	"time"

	"are-we-alive/pkg/awa"
)

// saveAddressesEvery is how often resolved addresses are saved, in case the agent restarts while DNS is down.
const saveAddressesEvery = time.Minute

// loadAddresses loads the addresses that an earlier run saved.
func (d *Daemon) loadAddresses() {
	all, err := d.store.Addresses()
	if err != nil {
		d.log.Warn("can't read the last known addresses", "error", err)
	}
	for host, addr := range all {
		d.names.Remember(host, addr)
	}
}

// saveAddresses saves the addresses of the host names in use, periodically and when ctx ends.
func (d *Daemon) saveAddresses(ctx context.Context) error {
	tick := time.NewTicker(saveAddressesEvery)
	defer tick.Stop()
	for ctx.Err() == nil {
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
		if err := d.store.SaveAddresses(d.addresses()); err != nil {
			d.log.Info("can't save the last known addresses", "error", err)
		}
	}
	return nil
}

// addresses maps the host names of nodes and of agents to join to the addresses at which they answered.
func (d *Daemon) addresses() map[string]string {
	all := map[string]string{}
	add := func(host string) {
		if _, err := netip.ParseAddr(host); err == nil {
			return
		}
		if addr := d.names.Answered(host); addr != "" {
			all[host] = addr
		}
	}
	for _, n := range d.store.Nodes() {
		// The address of a name that is gone must not return with a restart, unless an agent can be expected there.
		if n.Kind() == awa.KindAgent || !d.names.Gone(n.Host) {
			add(n.Host)
		}
	}
	for _, addr := range d.cfg.Join {
		if host, _, err := awa.ParseAddr(addr, awa.DefaultPort); err == nil {
			add(host)
		}
	}
	return all
}
