//go:build system

package faults

import (
	"fmt"
)

// lose makes the host drop a random share of the packets that it gets from the others. Packets are always dropped at
// their destination, because a sender's kernel notices a drop by its own firewall.
func (h *host) lose(percent float64, from ...*host) {
	h.t.Helper()
	rules := "add table ip loss; add chain ip loss input { type filter hook input priority 0; };"
	for _, sender := range from {
		rules += fmt.Sprintf("add rule ip loss input ip saddr %s numgen random mod 1000 < %.0f drop;", sender.addr, 10*percent)
	}
	must(h.t, "ip", "netns", "exec", h.ns, "nft", rules)
}

// direction is which of a server's packets get lost.
type direction struct{ in, out bool }

var (
	inbound  = direction{in: true}
	outbound = direction{out: true}
	bothWays = direction{in: true, out: true}
)

// loseBetween drops a share of the packets between a server and some agents. The monitor and the receiver lose none, so
// the monitor gets the answers that check_awa would get on each server.
func loseBetween(server *host, agents []*agent, way direction, percent float64) {
	for _, a := range agents {
		if way.in {
			server.lose(percent, a.host)
		}
		if way.out {
			a.host.lose(percent, server)
		}
	}
}

// endLoss lets all packets to the hosts pass again.
func endLoss(hosts ...*host) {
	for _, h := range hosts {
		must(h.t, "ip", "netns", "exec", h.ns, "nft", "add table ip loss; delete table ip loss")
	}
}
