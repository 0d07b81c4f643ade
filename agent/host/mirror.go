package host

import (
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"

	"are-we-alive/pkg/alias"
	"are-we-alive/pkg/awa"
)

// localhost matches the names that every server has for itself.
var localhost = regexp.MustCompile(`(?i)^(localhost[46]?|ip6-localhost|ip6-loopback)(\.|$)|\.localhost\.?$`)

// Mirror finds the hosts that are meant to be another server, but lead to this one. It is safe for concurrent use.
//
// They are names that resolve to loopback, as a dnsmasq's own name does, and the addresses of container bridges, which
// many servers share. A real or floating address of this server is meant to lead here.
type Mirror struct {
	self      func() awa.Node
	addresses func(name string) []string
	hostName  func() (string, error)
	own       func() OwnAddresses
}

// NewMirror returns a Mirror for the agent whose node is self. addresses returns the known addresses of a name at once,
// and own those of this server.
func NewMirror(self func() awa.Node, addresses func(name string) []string, own func() OwnAddresses) *Mirror {
	return &Mirror{self: self, addresses: addresses, hostName: os.Hostname, own: own}
}

// LeadsHere says why a host leads to this server by mistake: "dns1 resolves to 127.0.1.1". It returns "" if it doesn't.
func (m *Mirror) LeadsHere(host string) string {
	why := m.whyLocal(host)
	if why == "" || m.isMeant(host) {
		return ""
	}
	return why
}

func (m *Mirror) whyLocal(host string) string {
	if ip, err := netip.ParseAddr(host); err == nil {
		if bridge := m.own().bridgeWith(ip); bridge != "" {
			return host + " is the address of its bridge " + bridge
		}
		return ""
	}
	for _, text := range m.addresses(host) {
		ip, _ := netip.ParseAddr(text)
		if ip.IsLoopback() || ip.IsUnspecified() { // a name server answers 0.0.0.0 for a name that it blocks
			return host + " resolves to " + text
		}
		if bridge := m.own().bridgeWith(ip); bridge != "" {
			return host + " resolves to " + text + ", the address of its bridge " + bridge
		}
	}
	return ""
}

// isMeant reports whether a host names this server, or the whole cluster runs on it.
func (m *Mirror) isMeant(host string) bool {
	self := m.self()
	ownIP, _ := netip.ParseAddr(self.Host)
	if ownIP.IsLoopback() || localhost.MatchString(self.Host) || localhost.MatchString(host) {
		return true
	}
	hostName, _ := m.hostName() // the node has two more names
	isHost := func(own string) bool {
		return strings.EqualFold(strings.TrimSuffix(host, "."), own) || alias.Match(host, own)
	}
	return slices.ContainsFunc([]string{hostName, self.Name, self.Host}, isHost)
}

// bridgeWith returns the name of the interface that has an address and leads to this server's guests, or "".
func (all OwnAddresses) bridgeWith(ip netip.Addr) string {
	ip = ip.Unmap()
	for _, a := range all {
		// An address without a network floats, or is that of a Kubernetes service, whose traffic is passed on.
		if a.ip == ip && a.bits < ip.BitLen() && guestDevice.MatchString(a.device.Name) {
			return a.device.Name
		}
	}
	return ""
}
