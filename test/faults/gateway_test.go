//go:build system

package faults

import (
	"os"
	"strconv"
)

// The network beyond the gateway is a second one for documentation (RFC 5737), on the same bridge.
const (
	outerSubnet = "203.0.113."
	natAddr     = outerSubnet + "1" // the source of all packets that pass the gateway
)

// firstAgentTTL is the TTL of the first agent's packets beyond the gateway. The next agent's is one more. The TTL
// identifies a sender after NAT has replaced its address; other hosts send with 64.
const firstAgentTTL = 101

// putBehindNAT adds a gateway, through which the agents and the monitor reach the outer hosts from one address.
func (c *cluster) putBehindNAT() {
	c.t.Helper()
	gateway := c.net.addHost("gateway", 254)
	gateway.ip("addr", "add", natAddr+"/24", "dev", "eth0")
	gateway.sysctl("net/ipv4/ip_forward", "1")
	// Both networks are on one link, and a redirect would lead around the gateway.
	gateway.sysctl("net/ipv4/conf/all/send_redirects", "0")
	gateway.sysctl("net/ipv4/conf/eth0/send_redirects", "0")
	gateway.iptables("-t", "nat", "-A", "POSTROUTING", "-d", outerSubnet+"0/24", "-j", "SNAT", "--to-source", natAddr)
	for _, h := range c.hosts() {
		h.ip("route", "add", outerSubnet+"0/24", "via", gateway.addr)
	}
	for i, a := range c.agents {
		a.host.sysctl("net/ipv4/ip_default_ttl", strconv.Itoa(firstAgentTTL+i+1)) // the gateway subtracts one
	}
}

// addOuterHost adds a host beyond the gateway. It has no route to the agents' own addresses.
func (n *network) addOuterHost(name string, number int) *host {
	n.t.Helper()
	h := n.addHost(name, number)
	h.addr = outerSubnet + strconv.Itoa(number)
	h.readdress(h.addr)
	return h
}

// sysctl sets one of the host's network parameters, given by its path below /proc/sys.
func (h *host) sysctl(path, value string) {
	h.t.Helper()
	h.inside(func() error { return os.WriteFile("/proc/sys/"+path, []byte(value), 0o644) })
}
