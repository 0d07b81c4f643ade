package daemon

import (
	"cmp"
	"slices"

	"are-we-alive/pkg/awa"
)

// This file tells which server has which IP address, so that its planned work covers the websites there.

// serverAt is probe.Config.ServerAt. Of several nodes, it prefers one with an agent, which announces its reboots.
func (d *Daemon) serverAt(addrs []string) (name string) {
	isWanted := func(addr string) bool { return slices.Contains(addrs, addr) }
	for _, n := range d.store.Nodes() {
		hasAddr := isWanted(n.Host) || slices.ContainsFunc(d.names.Remembered(n.Host), isWanted)
		switch {
		case !hasAddr, n.Kind() == awa.KindHTTP:
		case n.UID != "":
			return n.Name
		case name == "":
			name = n.Name
		}
	}
	return cmp.Or(name, d.watch.ServerWith(addrs))
}

// isAway is probe.Config.IsAway.
func (d *Daemon) isAway(addr string) bool { return d.watch.IsAway(d.serverAt([]string{addr})) }

// isFar is probe.Config.IsFar.
func (d *Daemon) isFar(addr string) bool { return d.interfaces.Last().IsFar(addr) }

// otherAddresses returns the value of awa.Self.Addresses.
func (d *Daemon) otherAddresses() (all []string) {
	listed := *d.host.Load()
	for _, prefix := range d.interfaces.Last().Reachable() {
		if addr := prefix.Addr().String(); addr != listed && len(all) < awa.MaxAddresses {
			all = append(all, addr)
		}
	}
	return all
}
