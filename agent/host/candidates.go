package host

import (
	"context"
	"encoding/hex"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// ownAddress is an address of one of this server's interfaces.
type ownAddress struct {
	ip          netip.Addr
	bits        int // the length of its subnet's prefix
	device      net.Interface
	isTemporary bool // a privacy address, which is replaced every day, or a floating one, which moves between servers
}

// guestDevice matches the interfaces that lead only to this server's containers and virtual machines. Their addresses
// are often the same on every server. A bridge such as br0 or vmbr0 has the server's own address, and doesn't match.
var guestDevice = regexp.MustCompile(
	`^(docker|br-[0-9a-f]{12}$|podman|cni|virbr|lx[cd]br|incusbr|flannel|cali|cilium|kube-|weave|vboxnet|vmnet)`)

// isUsable reports whether a is fit for the node list.
func (a ownAddress) isUsable() bool {
	isUp := a.device.Flags&net.FlagUp != 0
	isInternal := a.device.Flags&net.FlagLoopback != 0 || guestDevice.MatchString(a.device.Name)
	return a.ip.IsGlobalUnicast() && isUp && !isInternal && !a.isTemporary
}

// Addresses returns the addresses at which other servers may reach this server, IPv4 first.
func Addresses() []string { return chooseAddresses(ownAddresses()) }

// perDevice is how many addresses of each IP version Addresses takes from one interface, which can have hundreds.
const perDevice = 3

func chooseAddresses(all []ownAddress) []string {
	var v4, v6 []string
	count4 := map[string]int{}
	count6 := map[string]int{}
	for _, a := range all {
		switch device := a.device.Name; {
		case !a.isUsable():
		case a.ip.Is4() && count4[device] < perDevice:
			count4[device]++
			v4 = append(v4, a.ip.String())
		case a.ip.Is6() && count6[device] < perDevice:
			count6[device]++
			v6 = append(v6, a.ip.String())
		}
	}
	return append(v4, v6...)
}

// IsUnfit reports whether host is an address that must not be chosen for this server's node, such as a loopback
// address or the address of a container bridge. It returns false for a name, and for the address of a NAT router.
func IsUnfit(host string) bool {
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return false
	}
	isUnusable := func(a ownAddress) bool { return a.ip == ip.Unmap() && !a.isUsable() }
	return !ip.IsGlobalUnicast() || slices.ContainsFunc(ownAddresses(), isUnusable)
}

// ownAddresses returns the addresses of all interfaces that can be read.
func ownAddresses() (all []ownAddress) {
	devices, _ := net.Interfaces()
	table, _ := os.ReadFile("/proc/self/net/if_inet6") // only Linux has it
	temporary := temporaryAddresses(string(table))
	for _, device := range devices {
		addrs, _ := device.Addrs()
		var prefixes []netip.Prefix
		for _, addr := range addrs {
			if prefix, err := netip.ParsePrefix(addr.String()); err == nil {
				prefixes = append(prefixes, prefix)
			}
		}
		for _, p := range prefixes {
			all = append(all, ownAddress{p.Addr(), p.Bits(), device, temporary[p.Addr()] || isFloating(p, prefixes)})
		}
	}
	return all
}

// isFloating reports whether an address looks as keepalived adds it: without a network, beside an address in its network.
func isFloating(p netip.Prefix, ofDevice []netip.Prefix) bool {
	isItsNetwork := func(other netip.Prefix) bool { return !other.IsSingleIP() && other.Contains(p.Addr()) }
	return p.IsSingleIP() && slices.ContainsFunc(ofDevice, isItsNetwork)
}

// temporaryAddresses returns the privacy addresses and the deprecated ones in if_inet6. Its columns are address, interface
// index, prefix length, scope, flags and interface name.
func temporaryAddresses(table string) map[netip.Addr]bool {
	const flagTemporary = 0x01 | 0x20 // IFA_F_TEMPORARY, IFA_F_DEPRECATED
	all := map[netip.Addr]bool{}
	for line := range strings.Lines(table) {
		columns := strings.Fields(line)
		if len(columns) < 5 {
			continue
		}
		raw, _ := hex.DecodeString(columns[0])
		flags, _ := strconv.ParseUint(columns[4], 16, 32)
		if ip, ok := netip.AddrFromSlice(raw); ok && flags&flagTemporary != 0 {
			all[ip] = true
		}
	}
	return all
}

// AddressTo returns the source address that this server uses to reach addr, a host:port, or "" if it has no route.
func AddressTo(ctx context.Context, addr string) string {
	conn, err := new(net.Dialer).DialContext(ctx, "udp", addr) // sends no packets
	if err != nil {
		return ""
	}
	defer conn.Close()
	host, _, _ := net.SplitHostPort(conn.LocalAddr().String())
	return host
}

// lookupTimeout is how long FullNames waits for a name server, which may not exist.
const lookupTimeout = time.Second

// debianSelf is the address beside which Debian's /etc/hosts has the server's own names.
const debianSelf = "127.0.1.1"

// FullNames returns the names that /etc/hosts and DNS have for this server, and that are hostName with a domain.
func FullNames(ctx context.Context, hostName string) []string {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	addresses := append([]string{debianSelf}, Addresses()...)
	found := make([][]string, len(addresses))
	var lookups sync.WaitGroup
	for i, addr := range addresses {
		lookups.Go(func() { found[i], _ = net.DefaultResolver.LookupAddr(ctx, addr) })
	}
	canonical, _ := net.DefaultResolver.LookupCNAME(ctx, hostName)
	lookups.Wait()
	return withDomain(hostName, append([]string{canonical}, slices.Concat(found...)...))
}

// withDomain returns the names that are hostName with a domain, each once and without a final dot.
func withDomain(hostName string, names []string) (full []string) {
	for _, name := range names {
		name = strings.ToLower(strings.TrimSuffix(name, "."))
		if strings.HasPrefix(name, strings.ToLower(hostName)+".") && !slices.Contains(full, name) {
			full = append(full, name)
		}
	}
	return full
}

// Candidates returns the hosts at which other servers may reach this server, the best first: its host name, its full
// names and its addresses.
func Candidates(ctx context.Context, hostName string) []string {
	return slices.Concat([]string{hostName}, FullNames(ctx, hostName), Addresses())
}
