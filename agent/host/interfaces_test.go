package host

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// fakeKernel has one interface with one address, and counts how often the interface is read.
type fakeKernel struct {
	address     string
	device      net.Interface
	err         error
	deviceReads int
}

// poll returns the reachable addresses 5 s later.
func (k *fakeKernel) poll(i *Interfaces) string {
	<-time.After(5 * time.Second)
	addresses := func() ([]assignment, error) { return []assignment{{prefix: netip.MustParsePrefix(k.address)}}, k.err }
	devices := func() ([]net.Interface, error) {
		k.deviceReads++
		return []net.Interface{k.device}, nil
	}
	return fmt.Sprint(i.read(addresses, devices).Reachable())
}

func TestInterfaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var interfaces Interfaces
		kernel := fakeKernel{address: "10.0.0.3/24", device: net.Interface{Name: "eth0"}}
		expect := func(when, want string, wantReads int) {
			t.Helper()
			if got := kernel.poll(&interfaces); got != want || kernel.deviceReads != wantReads {
				t.Errorf("%s: %s after %d readings, want %s after %d", when, got, kernel.deviceReads, want, wantReads)
			}
		}
		expect("the interface is down", "[]", 1)
		kernel.device.Flags = net.FlagUp
		expect("it has come up", "[10.0.0.3/24]", 2)
		expect("nothing has changed", "[10.0.0.3/24]", 2)
		kernel.address = "10.0.0.4/24"
		expect("the address has changed", "[10.0.0.4/24]", 3)
		kernel.address = "10.0.0.5/24"
		kernel.err = errors.New("too many open files")
		expect("the addresses can't be read", "[10.0.0.4/24]", 3)
		kernel.err = nil
		expect("they can be read again", "[10.0.0.5/24]", 4)
		if got := fmt.Sprint(interfaces.Last().Reachable()); got != "[10.0.0.5/24]" {
			t.Errorf("Last has %s", got)
		}
		kernel.device.Name = "docker0"
		<-time.After(devicesMaxAge)
		expect("the interface has been renamed", "[]", 5)
	})
}

func TestReadAddresses_agreesWithPackageNet(t *testing.T) {
	var got, want []string
	for _, a := range ReadAddresses() {
		got = append(got, fmt.Sprintf("%s %s/%d", a.device.Name, a.ip, a.bits))
	}
	devices, _ := net.Interfaces()
	for _, device := range devices {
		addrs, _ := device.Addrs()
		for _, addr := range addrs {
			want = append(want, device.Name+" "+addr.String())
		}
	}
	if len(got) == 0 || !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOwnAddresses_IsFar(t *testing.T) {
	all := addressesOf("eth0=10.0.0.3/24 eth0=fd00::3/64 docker0=172.17.0.1/16")
	for address, want := range map[string]bool{
		"10.0.0.9": false, "::ffff:10.0.0.9": false, "fd00::9": false, "172.17.0.2": false, "db1": false,
		"10.0.1.9": true, "fd01::9": true,
	} {
		if got := all.IsFar(address); got != want {
			t.Errorf("IsFar(%s) = %t", address, got)
		}
	}
	if OwnAddresses(nil).IsFar("10.0.1.9") {
		t.Error("an address is far although the interfaces are unknown")
	}
}

func TestOwnAddresses_Reachable(t *testing.T) {
	all := addressesOf("lo=127.0.0.1/8 eth0=10.0.0.3/24 eth0=10.0.0.100/32 eth0=fe80::1/64 docker0=172.17.0.1/16 " +
		"lo=192.0.2.7/32")
	all[2].isTemporary = true
	all[5].device.Flags |= net.FlagLoopback
	if got := fmt.Sprint(all.Reachable()); got != "[10.0.0.3/24 10.0.0.100/32 192.0.2.7/32]" {
		t.Errorf("got %s", got)
	}
}
