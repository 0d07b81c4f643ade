package host

import "net/netip"

// Lease is an address of this server that DHCP may replace with another of the same interface and subnet.
type Lease struct {
	Interface string `json:"interface"`
	// MAC is the interface's hardware address. A clone gets another lease because it has another.
	MAC     string       `json:"mac"`
	Address netip.Prefix `json:"address"`
}

// LeaseOf returns the Lease of a host, or nil unless that is the only address of an interface in its subnet. Among several,
// a new address can't be told from a floating one.
func LeaseOf(host string) *Lease { return leaseOf(host, ReadAddresses()) }

func leaseOf(host string, all OwnAddresses) *Lease {
	if lease := all.InterfaceOf(host); lease != nil && len(lease.Among(all)) == 1 {
		return lease
	}
	return nil
}

// InterfaceOf is LeaseOf for a host that may have other addresses beside it.
func InterfaceOf(host string) *Lease { return ReadAddresses().InterfaceOf(host) }

// InterfaceOf returns the Lease of a host among these addresses, or nil.
func (all OwnAddresses) InterfaceOf(host string) *Lease {
	for _, a := range all {
		if mac := a.device.HardwareAddr.String(); a.ip.String() == host && mac != "" && a.isUsable() {
			return &Lease{a.device.Name, mac, netip.PrefixFrom(a.ip, a.bits)}
		}
	}
	return nil
}

// First returns the address that the lease had at first.
func (l Lease) First() string { return l.Address.Addr().String() }

// Covers reports whether host is an address in the lease's subnet.
func (l Lease) Covers(host string) bool {
	ip, err := netip.ParseAddr(host)
	return err == nil && l.Address.Contains(ip)
}

// Addresses returns the addresses that the interface now has in the subnet.
func (l Lease) Addresses() []string { return l.Among(ReadAddresses()) }

// Among is like Addresses, for addresses that have been read already.
func (l Lease) Among(all OwnAddresses) (found []string) {
	for _, a := range all {
		if l.isOfInterface(a) && a.bits == l.Address.Bits() && l.Address.Contains(a.ip) {
			found = append(found, a.ip.String())
		}
	}
	return found
}

// InterfaceAddresses returns the addresses of the lease's IP version that the interface has, in any subnet.
func (l Lease) InterfaceAddresses(all OwnAddresses) (found []string) {
	for _, a := range all {
		if l.isOfInterface(a) && a.ip.Is4() == l.Address.Addr().Is4() {
			found = append(found, a.ip.String())
		}
	}
	return found
}

func (l Lease) isOfInterface(a ownAddress) bool {
	return a.device.Name == l.Interface && a.device.HardwareAddr.String() == l.MAC && a.isUsable()
}
