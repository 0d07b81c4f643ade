package host

import (
	"net"
	"net/netip"
	"slices"
)

// IsForeign reports whether addr, a host:port, has an IP address that doesn't belong to this server. It returns false
// for a DNS name, and if it can't tell.
func IsForeign(addr string) bool {
	parsed, err := netip.ParseAddrPort(addr)
	if err != nil {
		return false
	}
	all, err := net.InterfaceAddrs()
	if err != nil {
		return false
	}
	return !slices.ContainsFunc(all, func(a net.Addr) bool {
		own, err := netip.ParsePrefix(a.String())
		return err == nil && own.Addr() == parsed.Addr().Unmap().WithZone("")
	})
}
