package host

import (
	"encoding/binary"
	"net/netip"
	"syscall"
)

// readAssignments asks the kernel once for all addresses. Package net doesn't say whose they are, unless it is asked for
// each interface, and then it reads all of them each time. See rtnetlink(7).
func readAssignments() ([]assignment, error) {
	table, err := syscall.NetlinkRIB(syscall.RTM_GETADDR, syscall.AF_UNSPEC)
	if err != nil {
		return nil, err
	}
	messages, err := syscall.ParseNetlinkMessage(table)
	if err != nil {
		return nil, err
	}
	all := make([]assignment, 0, len(messages))
	for _, m := range messages {
		if a, ok := parseAssignment(m); ok {
			all = append(all, a)
		}
	}
	return all, nil
}

func parseAssignment(m syscall.NetlinkMessage) (assignment, bool) {
	if m.Header.Type != syscall.RTM_NEWADDR {
		return assignment{}, false
	}
	attributes, _ := syscall.ParseNetlinkRouteAttr(&m) // without them, there is no address
	var ip netip.Addr
	for _, a := range attributes {
		// On a point-to-point link, IFA_ADDRESS is the other end.
		if a.Attr.Type == syscall.IFA_LOCAL || (a.Attr.Type == syscall.IFA_ADDRESS && !ip.IsValid()) {
			ip, _ = netip.AddrFromSlice(a.Value)
		}
	}
	family, bits, flags, index := m.Data[0], m.Data[1], m.Data[2], m.Data[4:] // struct ifaddrmsg
	isIPv6 := family == syscall.AF_INET6
	return assignment{
		prefix: netip.PrefixFrom(ip, int(bits)),
		device: int(binary.NativeEndian.Uint32(index)),
		// For IPv4, the first of these bits marks a second address in a subnet.
		isTemporary: isIPv6 && flags&(syscall.IFA_F_TEMPORARY|syscall.IFA_F_DEPRECATED) != 0,
	}, ip.IsValid() && (isIPv6 || family == syscall.AF_INET)
}
