package host

import (
	"net"
	"slices"
)

// HasLostCarrier reports whether this server's cable is out: a network card is up without a carrier, and no card with an
// address has one. It returns false if it can't tell, as in a virtual machine or behind a bridge that has guests. It
// reads all interfaces, so don't call it in every sweep.
func HasLostCarrier() bool {
	devices, _ := net.Interfaces()
	addresses := ReadAddresses()
	return len(addresses) > 0 && hasLostCarrier(devices, addresses) // without even loopback, they could not be read
}

func hasLostCarrier(devices []net.Interface, addresses []ownAddress) bool {
	isUnplugged := func(d net.Interface) bool { return isCard(d) && d.Flags&net.FlagUp != 0 && !hasCarrier(d) }
	works := func(a ownAddress) bool { return isCard(a.device) && a.isUsable() && hasCarrier(a.device) }
	return slices.ContainsFunc(devices, isUnplugged) && !slices.ContainsFunc(addresses, works)
}

// isCard reports whether an interface can lead to a cable. A tunnel has no hardware address, and always has a carrier.
func isCard(d net.Interface) bool { return len(d.HardwareAddr) > 0 && !guestDevice.MatchString(d.Name) }

func hasCarrier(d net.Interface) bool { return d.Flags&net.FlagRunning != 0 }
