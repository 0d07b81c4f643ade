package channels

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"are-we-alive/pkg/awa"
)

const (
	// locateWithin limits all lookups of Locate. A host without an answer is compared by name only.
	locateWithin      = time.Second
	concurrentLookups = 32
)

// lookup returns the addresses of a host, or nil.
type lookup func(ctx context.Context, host string) []netip.Addr

// Locate returns the survey with the nodes on which the services of its targets run. own names this server, or is "".
func (s Survey) Locate(ctx context.Context, own string) Survey {
	resolve := func(ctx context.Context, host string) []netip.Addr {
		found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // nil after an error
		return found
	}
	return s.locate(ctx, resolve, map[string][]netip.Addr{own: interfaceAddresses()})
}

// locate implements Locate. unlisted has further addresses of nodes, by name.
func (s Survey) locate(ctx context.Context, resolve lookup, unlisted map[string][]netip.Addr) Survey {
	if len(s.Targets) == 0 || len(s.Nodes) < 2 {
		return s
	}
	var hosts []string
	for _, t := range s.Targets {
		hosts = append(hosts, t.URL.ServiceHost())
	}
	for _, n := range s.Nodes {
		if n.Kind() != awa.KindHTTP { // unrelated websites share the addresses of a CDN
			hosts = append(hosts, n.Host)
		}
	}
	addresses := resolveAll(ctx, resolve, hosts)
	s.hosts = map[string][]string{}
	for _, t := range s.Targets {
		if t.URL.IsLocal() { // each server has its own service
			continue
		}
		id, service := t.URL.ID(), t.URL.ServiceHost()
		for _, n := range s.Nodes {
			// Debian resolves a server's own name to loopback, so its addresses are unknown there.
			isOwnName := len(addresses[service]) == 0 && n.UID != "" && isSameHost(service, n.Name)
			isNamed := isSameHost(service, n.Host) || isOwnName
			hasAddress := n.Kind() != awa.KindHTTP &&
				hasAllAddressesOfFamily(slices.Concat(addresses[n.Host], unlisted[n.Name]), addresses[service])
			if isNamed || hasAddress {
				s.hosts[id] = append(s.hosts[id], n.Name)
			}
		}
	}
	return s
}

func isSameHost(a, b string) bool {
	return a != "" && strings.EqualFold(strings.TrimSuffix(a, "."), strings.TrimSuffix(b, "."))
}

// resolveAll returns the addresses of hosts. It leaves out loopback addresses, which every server has.
func resolveAll(ctx context.Context, resolve lookup, hosts []string) map[string][]netip.Addr {
	ctx, cancel := context.WithTimeout(ctx, locateWithin)
	defer cancel()
	found := make([][]netip.Addr, len(hosts))
	var lookups errgroup.Group
	lookups.SetLimit(concurrentLookups)
	for i, host := range hosts {
		if addr, err := netip.ParseAddr(host); err == nil {
			found[i] = []netip.Addr{addr}
			continue
		}
		lookups.Go(func() error {
			found[i] = resolve(ctx, host)
			return nil
		})
	}
	lookups.Wait()
	byHost := map[string][]netip.Addr{}
	for i, host := range hosts {
		for _, addr := range found[i] {
			if !addr.IsLoopback() {
				byHost[host] = append(byHost[host], addr.Unmap())
			}
		}
	}
	return byHost
}

// hasAllAddressesOfFamily reports whether a node has all IPv4 or all IPv6 addresses of a service. A service with
// addresses on several servers survives one of them.
func hasAllAddressesOfFamily(node, service []netip.Addr) bool {
	return slices.ContainsFunc(service, func(one netip.Addr) bool {
		return !slices.ContainsFunc(service, func(a netip.Addr) bool { return a.Is4() == one.Is4() && !slices.Contains(node, a) })
	})
}

func interfaceAddresses() (all []netip.Addr) {
	found, _ := net.InterfaceAddrs() // after an error, only the listed host counts
	for _, addr := range found {
		if prefix, err := netip.ParsePrefix(addr.String()); err == nil {
			all = append(all, prefix.Addr())
		}
	}
	return all
}
