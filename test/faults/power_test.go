//go:build system

package faults

import (
	"fmt"
	"strings"

	"are-we-alive/test/support/testaid"
)

// powerOff cuts the power of the agent's server. After kill the host still refuses connections, but after powerOff
// it is silent. The link goes down first, so that no FIN or RST leaves. start turns the power on again.
func (a *agent) powerOff() {
	a.c.t.Helper()
	h := a.host
	h.truth.begin(agentDown, h, nil)
	h.linkDown()
	a.kill()
	// The kernel keeps the sockets of a killed process, and would send their data once the link is back.
	must(h.t, "ip", "netns", "exec", h.ns, "ss", "--kill", "--tcp")
}

// linkDown takes the host's link down until powerOn.
func (h *host) linkDown() {
	h.t.Helper()
	h.ip("link", "set", "eth0", "down")
	h.off = true
}

// powerOn brings the link of a powered-off host back, and waits until the bridge forwards its packets.
func (h *host) powerOn() {
	h.t.Helper()
	if !h.off {
		return
	}
	h.off = false
	h.ip("link", "set", "eth0", "up")
	testaid.Await(h.t, waitMost, func() error {
		link := must(h.t, "ip", "-n", h.ns, "link", "show", "eth0")
		port := must(h.t, "ip", "-n", h.bridge.ns, "-details", "link", "show", h.name)
		if !strings.Contains(link, "state UP") || !strings.Contains(port, "state forwarding") {
			return fmt.Errorf("the link of %s is not up:\n%s%s", h.name, link, port)
		}
		return nil
	})
}
