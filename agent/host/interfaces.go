package host

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// addressesMaxAge lets the polls of one beat share a reading.
	addressesMaxAge = time.Second
	// devicesMaxAge is how late Interfaces may see a change that leaves all addresses alone, such as a new name.
	devicesMaxAge = time.Minute
)

// Interfaces keeps this server's addresses for all parts of an agent. A server with containers has hundreds of
// interfaces, which cost much more to read than their addresses, so it reads them again when an address has changed.
// The zero value is ready to use, and it is safe for concurrent use.
type Interfaces struct {
	last atomic.Pointer[OwnAddresses]

	mu          sync.Mutex
	assigned    []assignment
	addressesAt time.Time
	devicesAt   time.Time
}

// Read returns the addresses that this server has now.
func (i *Interfaces) Read() OwnAddresses { return i.read(readAssignments, net.Interfaces) }

// Last returns what Read has last returned. Once there is such a result, it neither waits nor makes a system call.
func (i *Interfaces) Last() OwnAddresses {
	if last := i.last.Load(); last != nil {
		return *last
	}
	return i.Read()
}

// read keeps the last result after an error, so that a shortage of files doesn't look like the loss of all addresses.
func (i *Interfaces) read(addresses func() ([]assignment, error), devices func() ([]net.Interface, error)) OwnAddresses {
	i.mu.Lock()
	defer i.mu.Unlock()
	var last OwnAddresses
	if known := i.last.Load(); known != nil {
		last = *known
	}
	if time.Since(i.addressesAt) < addressesMaxAge {
		return last
	}
	i.addressesAt = time.Now()
	assigned, err := addresses()
	if err != nil {
		return last
	}
	mayComeUp := slices.ContainsFunc(last, func(a ownAddress) bool { return !a.isUp() }) // which changes no address
	if slices.Equal(assigned, i.assigned) && !mayComeUp && time.Since(i.devicesAt) < devicesMaxAge {
		return last
	}
	found, err := devices()
	if err != nil {
		return last
	}
	i.assigned = assigned
	i.devicesAt = time.Now()
	all := withDevices(assigned, found)
	i.last.Store(&all)
	return all
}

// assignment is an address as the kernel lists it.
type assignment struct {
	prefix      netip.Prefix
	device      int  // the index of its interface
	isTemporary bool // an IPv6 privacy address, or a deprecated one
}

// withDevices returns the addresses in the order of their interfaces.
func withDevices(assigned []assignment, devices []net.Interface) (all OwnAddresses) {
	byDevice := map[int][]assignment{}
	for _, a := range assigned {
		byDevice[a.device] = append(byDevice[a.device], a)
	}
	for _, device := range devices {
		var prefixes []netip.Prefix
		for _, a := range byDevice[device.Index] {
			prefixes = append(prefixes, a.prefix)
		}
		for _, a := range byDevice[device.Index] {
			all = append(all, ownAddress{a.prefix.Addr(), a.prefix.Bits(), device, a.isTemporary || isFloating(a.prefix, prefixes)})
		}
	}
	return all
}

// isFloating reports whether an address looks as keepalived adds it: without a network, beside an address in its network.
func isFloating(p netip.Prefix, ofDevice []netip.Prefix) bool {
	isItsNetwork := func(other netip.Prefix) bool { return !other.IsSingleIP() && other.Contains(p.Addr()) }
	return p.IsSingleIP() && slices.ContainsFunc(ofDevice, isItsNetwork)
}
