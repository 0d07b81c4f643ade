package host

import (
	"net"
	"net/netip"
	"slices"
	"testing"
)

func TestChooseAddresses(t *testing.T) {
	on := func(device, ip string) ownAddress {
		return ownAddress{ip: netip.MustParseAddr(ip), device: net.Interface{Name: device, Flags: net.FlagUp}}
	}
	down := on("eth1", "192.0.2.9")
	down.device.Flags = 0
	shared := on("lo", "192.0.2.9")
	shared.device.Flags |= net.FlagLoopback
	temporary := on("eth0", "2001:db8::9")
	temporary.isTemporary = true
	for name, c := range map[string]struct {
		own  []ownAddress
		want []string
	}{
		"IPv4 comes first": {
			[]ownAddress{on("eth0", "2001:db8::1"), on("eth1", "192.0.2.1")},
			[]string{"192.0.2.1", "2001:db8::1"},
		},
		"only IPv6": {
			[]ownAddress{on("eth0", "fe80::1"), temporary, on("eth0", "2001:db8::1")},
			[]string{"2001:db8::1"},
		},
		"bridges to the LAN": {
			[]ownAddress{on("br0", "192.0.2.1"), on("vmbr0", "192.0.2.2"), on("br-lan", "192.0.2.3")},
			[]string{"192.0.2.1", "192.0.2.2", "192.0.2.3"},
		},
		"bridges to guests": {own: []ownAddress{
			on("docker0", "172.17.0.1"), on("br-0123456789ab", "172.18.0.1"), on("virbr0", "192.168.122.1"),
			on("cni0", "10.42.0.1"), on("podman0", "10.88.0.1"), on("lxdbr0", "10.7.0.1"),
		}},
		"loopback, or down": {own: []ownAddress{on("eth0", "127.0.1.1"), shared, down}},
		"many on one interface": {
			[]ownAddress{
				on("eth0", "192.0.2.1"), on("eth0", "192.0.2.2"), on("eth0", "192.0.2.3"), on("eth0", "192.0.2.4"),
				on("eth1", "10.0.0.1"),
			},
			[]string{"192.0.2.1", "192.0.2.2", "192.0.2.3", "10.0.0.1"},
		},
	} {
		if got := chooseAddresses(c.own); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWithDomain(t *testing.T) {
	got := withDomain("Web1", []string{"", "web1.", "web1.a.test.", "web10.a.test", "static-7.isp.test", "WEB1.a.test"})
	if want := []string{"web1.a.test"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestIsUnfit(t *testing.T) {
	for host, want := range map[string]bool{"127.0.1.1": true, "::1": true, "fe80::1%eth0": true, "web1": false} {
		if got := IsUnfit(host); got != want {
			t.Errorf("IsUnfit(%q) is %v", host, got)
		}
	}
}

func TestIsFloating(t *testing.T) {
	own := netip.MustParsePrefix("2001:db8::1/64")
	for text, want := range map[string]bool{"2001:db8::100/128": true, "2001:db8::2/64": false, "192.0.2.1/32": false} {
		p := netip.MustParsePrefix(text)
		if got := isFloating(p, []netip.Prefix{own, p}); got != want {
			t.Errorf("isFloating(%s) is %v", p, got)
		}
	}
}
