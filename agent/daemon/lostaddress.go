package daemon

import (
	"context"
	"reflect"
	"slices"

	"are-we-alive/agent/host"
	"are-we-alive/agent/list/backoff"
	"are-we-alive/pkg/awa"
)

// A listed address that no interface has is normal behind NAT or in a container. It is only lost if an interface had it, so
// the agent notes that in a file, which outlasts a power cut.

// interfaceName is the file in the data directory that has a listedInterface, in JSON.
const interfaceName = "interface.json"

// listedInterface is the interface of this agent's listed host, when it last had that address.
type listedInterface struct {
	Lease     *host.Lease `json:"lease"`
	Addresses []string    `json:"addresses"` // all of that interface, such as floating ones
	// IsFollowed is set if join has chosen the host, and not an administrator.
	IsFollowed bool `json:"followed"`
}

// LostAddress is a listed address that its interface has replaced with another.
type LostAddress struct {
	Listed, Present string
	IsFollowed      bool // join has chosen the host, so advice must not set my_host
}

// ReadLostAddress returns the address that the agent of a data directory has lost, or nil.
func ReadLostAddress(dataDir string) *LostAddress {
	var noted listedInterface
	if !readDataFile(dataDir, interfaceName, &noted) {
		return nil
	}
	return noted.lostAddress()
}

func (i listedInterface) lostAddress() *LostAddress {
	if i.Lease == nil || !host.IsForeign(awa.Addr(i.Lease.First(), awa.DefaultPort)) {
		return nil
	}
	isOld := func(addr string) bool { return slices.Contains(i.Addresses, addr) }
	fresh := slices.DeleteFunc(i.Lease.InterfaceAddresses(), isOld)
	if len(fresh) != 1 {
		return nil
	}
	return &LostAddress{i.Lease.First(), fresh[0], i.IsFollowed}
}

// watchAddress notes the interface of the listed host, and keeps d.lostAddress up to date.
func (d *Daemon) watchAddress(ctx context.Context) error {
	var noted listedInterface
	readDataFile(d.cfg.DataDir, interfaceName, &noted)
	for !d.cfg.OutboundOnly {
		if own, isListed := d.store.Agent(d.store.Meta().UID); isListed {
			noted = d.noteInterface(noted, own.Host)
		}
		d.lostAddress.Store(noted.lostAddress())
		if err := backoff.Wait(ctx, leasePoll); err != nil {
			return err
		}
	}
	return nil
}

// noteInterface returns what is known of the listed host's interface now, and saves that if it has changed.
func (d *Daemon) noteInterface(before listedInterface, listed string) (now listedInterface) {
	if !isHostName(listed) {
		now.Lease = host.InterfaceOf(listed)
	}
	switch {
	case now.Lease != nil:
		now.Addresses = now.Lease.InterfaceAddresses()
	case before.Lease != nil && before.Lease.First() == listed:
		now = before
	}
	now.IsFollowed = now.Lease != nil && d.lease() != nil
	if !reflect.DeepEqual(now, before) {
		if err := saveDataFile(d.cfg.DataDir, interfaceName, now); err != nil {
			d.log.Warn("can't save the interface of this agent's host", "host", listed, "error", err)
		}
	}
	return now
}
