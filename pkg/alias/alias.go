// Package alias recognizes a server by its short and its full name, such as web1 and web1.example.test. Two entries
// are one server if their names match (Match) and their hosts lead to the same machine (Resolver.SameMachine). Neither
// is enough alone: two sites can each have a web1, and two servers can share an address.
package alias

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"

	"are-we-alive/pkg/resolve"
)

// Match reports whether one name is the short form of the other, in either order. It ignores case and a trailing dot.
// Equal names, two full names and IP addresses don't match.
func Match(a, b string) bool {
	a = normalized(a)
	b = normalized(b)
	if len(a) > len(b) {
		a, b = b, a
	}
	return a != b && strings.HasPrefix(b, a) && Short(b) == a // the prefix spares most calls of Short, which is slow
}

// Short returns the first label of a name in lower case. It returns an IP address whole.
func Short(name string) string {
	name = normalized(name)
	if _, err := netip.ParseAddr(name); err == nil {
		return name
	}
	short, _, _ := strings.Cut(name, ".")
	return short
}

func normalized(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }

// Resolver finds out which machine a host leads to, as seen from this machine.
type Resolver struct {
	// Lookup returns the addresses of a DNS name. It must be safe for concurrent use, and return when ctx ends.
	Lookup func(ctx context.Context, name string) ([]netip.Addr, error)
	// Own are the addresses of this machine.
	Own []netip.Addr
}

// System returns the resolver that uses this machine's name service and network interfaces.
func System() Resolver {
	r := Resolver{Lookup: Parsed(resolve.Resolver{}.LookupHost)}
	addrs, _ := net.InterfaceAddrs() // without them, only equal addresses are the same machine
	for _, a := range addrs {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			r.Own = append(r.Own, prefix.Addr())
		}
	}
	return r
}

// Parsed turns a lookup that returns text into a Resolver.Lookup.
func Parsed(lookup func(context.Context, string) ([]string, error)) func(context.Context, string) ([]netip.Addr, error) {
	return func(ctx context.Context, name string) (addrs []netip.Addr, err error) {
		found, err := lookup(ctx, name)
		for _, text := range found {
			if addr, err := netip.ParseAddr(text); err == nil {
				addrs = append(addrs, addr)
			}
		}
		return addrs, err
	}
}

// SameMachine reports whether two hosts share an address, or both lead to this machine. Each is a DNS name or an IP
// address. Equal hosts need no lookup. An error is that of Lookup, and means that the answer is unknown. The caller
// limits the time with ctx.
func (r Resolver) SameMachine(ctx context.Context, a, b string) (bool, error) {
	if normalized(a) == normalized(b) {
		return true, nil
	}
	ofA, err := r.addresses(ctx, a)
	if err != nil {
		return false, err
	}
	ofB, err := r.addresses(ctx, b)
	if err != nil {
		return false, err
	}
	isShared := slices.ContainsFunc(ofA, func(addr netip.Addr) bool { return slices.Contains(ofB, addr) })
	areBothOwn := slices.ContainsFunc(ofA, r.isOwn) && slices.ContainsFunc(ofB, r.isOwn)
	return isShared || areBothOwn, nil
}

// addresses returns the addresses of a host in a form that can be compared.
func (r Resolver) addresses(ctx context.Context, host string) ([]netip.Addr, error) {
	if addr, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{addr.Unmap()}, nil
	}
	found, err := r.Lookup(ctx, host)
	if err != nil {
		return nil, err
	}
	addrs := make([]netip.Addr, len(found))
	for i, addr := range found {
		addrs[i] = addr.Unmap()
	}
	return addrs, nil
}

// isOwn reports whether an address leads to this machine. Debian's /etc/hosts gives the machine's own names 127.0.1.1,
// and other systems give them the address of localhost.
func (r Resolver) isOwn(addr netip.Addr) bool {
	return slices.Contains(r.Own, addr) || slices.Contains([]string{"127.0.0.1", "127.0.1.1", "::1"}, addr.String())
}
