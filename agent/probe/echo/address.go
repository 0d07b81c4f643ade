package echo

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"syscall"

	"are-we-alive/pkg/awa"
)

// address is the destination of a request or the source of a reply.
type address struct {
	ip   netip.Addr // without a zone
	zone uint32     // the index of a network interface, or 0
}

// lookUp returns the addresses of a host, which is a name or an address. The error is an *awa.PingError.
func (s *Sender) lookUp(ctx context.Context, host string) ([]address, error) {
	texts := []string{host}
	if _, err := netip.ParseAddr(host); err != nil {
		texts, err = s.resolve(ctx, host)
		if err != nil {
			return nil, lookupError(err)
		}
	}
	var addrs []address
	failure := lookupError(awa.ErrNoSuchHost)
	for _, text := range texts {
		addr, err := parseAddress(text)
		if err != nil {
			failure = cantPing(err)
			continue
		}
		addrs = append(addrs, addr)
	}
	if len(addrs) == 0 {
		return nil, failure
	}
	return addrs, nil
}

// parseAddress parses an IP address. Its zone is the name or the index of a network interface.
func parseAddress(text string) (address, error) {
	ip, err := netip.ParseAddr(text)
	if err != nil {
		return address{}, err
	}
	addr := address{ip: ip.WithZone("").Unmap()}
	if ip.Zone() == "" {
		return addr, nil
	}
	if link, err := net.InterfaceByName(ip.Zone()); err == nil {
		addr.zone = uint32(link.Index)
		return addr, nil
	}
	index, err := strconv.ParseUint(ip.Zone(), 10, 32)
	if err != nil {
		return address{}, errors.New("no network interface " + ip.Zone())
	}
	addr.zone = uint32(index)
	return addr, nil
}

// addressOf converts the source of a packet.
func addressOf(from syscall.Sockaddr) address {
	switch from := from.(type) {
	case *syscall.SockaddrInet4:
		return address{ip: netip.AddrFrom4(from.Addr)}
	case *syscall.SockaddrInet6:
		return address{ip: netip.AddrFrom16(from.Addr), zone: from.ZoneId}
	}
	return address{}
}

func (a address) sockaddr() syscall.Sockaddr {
	if a.ip.Is4() {
		return &syscall.SockaddrInet4{Addr: a.ip.As4()}
	}
	return &syscall.SockaddrInet6{Addr: a.ip.As16(), ZoneId: a.zone}
}

// matches reports whether a and b are the same host. The kernel reports a zone only for link-local addresses.
func (a address) matches(b address) bool {
	zonesDiffer := a.zone != 0 && b.zone != 0 && a.zone != b.zone
	return a.ip == b.ip && !zonesDiffer
}
