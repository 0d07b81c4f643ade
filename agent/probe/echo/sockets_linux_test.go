//go:build system

package echo

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"syscall"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestSockets_renewIdentifier(t *testing.T) {
	forBothKinds(t, func(t *testing.T, l lan) {
		s := newSockets(icmp4(), l.open, func(int, protocol) {})
		defer s.close()
		send := func() { testaid.NoError(t, s.write(address{ip: netip.MustParseAddr("198.18.0.2")}, 1)) }
		for range 3 {
			send()
			send()
			s.renewed = s.renewed.Add(-renewEvery)
			send() // the earlier replies are still unread
			if ids := awaitIdentifiers(t, s, 3); ids[0] != ids[1] || ids[1] == ids[2] {
				t.Errorf("the replies have the identifiers %v, want a new one only for the last", ids)
			}
		}
		if len(s.readers) > 2 || len(s.writers) > 1 {
			t.Errorf("the readers are %v and the writers %v, want at most two and one", s.readers, s.writers)
		}
	})
}

// awaitIdentifiers reads count replies, and returns their echo identifiers.
func awaitIdentifiers(t *testing.T, s *sockets, count int) (ids []uint16) {
	packet := make([]byte, 256)
	testaid.Await(t, renewEvery, func() error {
		for _, r := range s.readers {
			for {
				n, err := syscall.Read(r.fd, packet)
				if err != nil {
					break
				}
				ids = append(ids, binary.BigEndian.Uint16(stripIPv4Header(packet[:n])[4:]))
			}
		}
		if len(ids) < count {
			return errors.New("a reply is missing")
		}
		return nil
	})
	return ids
}
