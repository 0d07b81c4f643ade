//go:build !linux

package host

import (
	"net"
	"net/netip"
)

func readAssignments() (all []assignment, err error) {
	devices, err := net.Interfaces()
	for _, device := range devices {
		addrs, _ := device.Addrs() // the interface may be gone
		for _, addr := range addrs {
			if prefix, err := netip.ParsePrefix(addr.String()); err == nil {
				all = append(all, assignment{prefix: prefix, device: device.Index})
			}
		}
	}
	return all, err
}
