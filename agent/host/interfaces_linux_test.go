package host

import (
	"encoding/binary"
	"net/netip"
	"syscall"
	"testing"
)

// addressMessage returns an RTM_NEWADDR for interface 7. A second address is the local end of a point-to-point link.
func addressMessage(family, flags byte, addresses ...string) syscall.NetlinkMessage {
	data := binary.NativeEndian.AppendUint32([]byte{family, 24, flags, 0}, 7)
	for i, address := range addresses {
		raw := netip.MustParseAddr(address).AsSlice()
		data = binary.NativeEndian.AppendUint16(data, uint16(syscall.SizeofRtAttr+len(raw)))
		data = binary.NativeEndian.AppendUint16(data, []uint16{syscall.IFA_ADDRESS, syscall.IFA_LOCAL}[i])
		data = append(data, raw...)
	}
	return syscall.NetlinkMessage{Header: syscall.NlMsghdr{Type: syscall.RTM_NEWADDR}, Data: data}
}

func TestParseAssignment(t *testing.T) {
	for name, c := range map[string]struct {
		message     syscall.NetlinkMessage
		want        string
		isTemporary bool
	}{
		"permanent":      {addressMessage(syscall.AF_INET6, syscall.IFA_F_PERMANENT, "fd00::1"), "fd00::1/24", false},
		"privacy":        {addressMessage(syscall.AF_INET6, syscall.IFA_F_TEMPORARY, "fd00::2"), "fd00::2/24", true},
		"deprecated":     {addressMessage(syscall.AF_INET6, syscall.IFA_F_DEPRECATED, "fd00::3"), "fd00::3/24", true},
		"secondary":      {addressMessage(syscall.AF_INET, syscall.IFA_F_SECONDARY, "10.0.0.2"), "10.0.0.2/24", false},
		"point-to-point": {addressMessage(syscall.AF_INET, 0, "10.8.0.1", "10.8.0.6"), "10.8.0.6/24", false},
	} {
		want := assignment{netip.MustParsePrefix(c.want), 7, c.isTemporary}
		if got, ok := parseAssignment(c.message); !ok || got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
