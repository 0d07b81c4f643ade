package host

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
)

// addressesOf returns addresses that are given as DEVICE=ADDRESS/BITS.
func addressesOf(text string) (all OwnAddresses) {
	for field := range strings.FieldsSeq(text) {
		device, address, _ := strings.Cut(field, "=")
		prefix := netip.MustParsePrefix(address)
		all = append(all, ownAddress{ip: prefix.Addr(), bits: prefix.Bits(),
			device: net.Interface{Name: device, Flags: net.FlagUp, HardwareAddr: []byte(device)}})
	}
	return all
}

func TestLease(t *testing.T) {
	lease := leaseOf("10.0.0.3", addressesOf("wg0=10.8.0.3/24 eth0=10.0.0.3/24 eth0=10.1.0.3/24"))
	if lease == nil || lease.First() != "10.0.0.3" {
		t.Fatalf("the lease is %+v", lease)
	}
	for now, want := range map[string]string{
		"eth0=10.0.0.33/24 wg0=10.8.0.3/24": "[10.0.0.33]",
		"eth1=10.0.0.33/24":                 "[]",
		"eth0=10.1.0.3/24":                  "[]",
		"eth0=10.0.0.100/32":                "[]",
	} {
		if got := fmt.Sprint(lease.Among(addressesOf(now))); got != want {
			t.Errorf("of %s, it has %s, want %s", now, got, want)
		}
	}
	clone := addressesOf("eth0=10.0.0.33/24")
	clone[0].device.HardwareAddr = []byte("copy")
	if got := lease.Among(clone); got != nil {
		t.Errorf("on a clone, it has %v", got)
	}
	for _, host := range []string{"10.0.0.3", "db1", "192.0.2.1"} {
		if lease := leaseOf(host, addressesOf("eth0=10.0.0.3/24 eth0=10.0.0.100/24")); lease != nil {
			t.Errorf("%s has the lease %+v", host, lease)
		}
	}
}

func TestInterfaceOf(t *testing.T) {
	all := addressesOf("eth0=10.0.0.3/24 eth0=10.0.0.100/24")
	if got := all.InterfaceOf("10.0.0.3"); got == nil || got.Interface != "eth0" {
		t.Errorf("beside a floating address, the interface is %+v", got)
	}
	if got := all.InterfaceOf("192.0.2.1"); got != nil {
		t.Errorf("an address behind NAT has the interface %+v", got)
	}
}
