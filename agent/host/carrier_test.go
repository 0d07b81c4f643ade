package host

import (
	"net"
	"net/netip"
	"testing"
)

func TestHasLostCarrier(t *testing.T) {
	const off, unplugged, plugged = 0, net.FlagUp, net.FlagUp | net.FlagRunning
	card := func(name string, flags net.Flags, addr string) ownAddress {
		ip, _ := netip.ParseAddr(addr) // "" for none
		return ownAddress{ip: ip, device: net.Interface{Name: name, Flags: flags, HardwareAddr: make([]byte, 6)}}
	}
	tunnel := card("wg0", plugged, "10.8.0.1")
	tunnel.device.HardwareAddr = nil
	good := card("eth0", plugged, "192.0.2.1")
	loose := card("eth0", unplugged, "192.0.2.1")
	for name, test := range map[string]struct {
		own  []ownAddress
		want bool
	}{
		"a good cable":              {[]ownAddress{good}, false},
		"a loose cable":             {[]ownAddress{loose}, true},
		"the lease went with it":    {[]ownAddress{card("eth0", unplugged, "")}, true},
		"an unused second card":     {[]ownAddress{good, card("eth1", unplugged, "")}, false},
		"a second network works":    {[]ownAddress{loose, card("eth1", plugged, "10.0.0.1")}, false},
		"a cable without a network": {[]ownAddress{loose, card("eth1", plugged, "fe80::1")}, true},
		"only a tunnel works":       {[]ownAddress{loose, tunnel}, true},
		"only containers work":      {[]ownAddress{loose, card("docker0", plugged, "172.17.0.1")}, true},
		"no container runs":         {[]ownAddress{tunnel, card("docker0", unplugged, "172.17.0.1")}, false},
		"a card that is turned off": {[]ownAddress{tunnel, card("eth0", off, "")}, false},
		"half of a bond":            {[]ownAddress{card("eth0", unplugged, ""), card("bond0", plugged, "192.0.2.1")}, false},
	} {
		var devices []net.Interface
		for _, a := range test.own {
			devices = append(devices, a.device)
		}
		if got := hasLostCarrier(devices, test.own); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}
