//go:build system

package faults

import (
	"encoding/binary"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"are-we-alive/test/support/testaid"
)

// capture records the IPv4 packets that arrive for a host, before its firewall sees them.
type capture struct {
	mu      sync.Mutex
	packets []packet
}

// packet is what the tests need of an IPv4 packet.
type packet struct {
	arrived time.Time
	source  string
	ttl     int
	isSYN   bool // it is an attempt to open a TCP connection
}

// startCapture records the host's packets until the test ends.
func (h *host) startCapture() *capture {
	h.t.Helper()
	var fd int
	h.inside(func() (err error) {
		protocol := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_IP))
		fd, err = unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, int(protocol))
		return err
	})
	socket := os.NewFile(uintptr(fd), "capture")
	c := &capture{}
	var reader sync.WaitGroup
	reader.Go(func() { c.read(socket, netip.MustParseAddr(h.addr)) })
	h.t.Cleanup(func() {
		testaid.NoError(h.t, socket.Close())
		reader.Wait()
	})
	return c
}

// read records the packets for an address until the socket is closed.
func (c *capture) read(socket *os.File, to netip.Addr) {
	const synFlag, ackFlag = 0x02, 0x10
	var headers [128]byte // see RFC 791 and RFC 9293 for the offsets
	for {
		if _, err := socket.Read(headers[:]); err != nil {
			return
		}
		if netip.AddrFrom4([4]byte(headers[16:20])) != to {
			continue
		}
		tcp := headers[4*(headers[0]&0x0f):]
		p := packet{
			arrived: time.Now(),
			source:  netip.AddrFrom4([4]byte(headers[12:16])).String(),
			ttl:     int(headers[8]),
			isSYN:   headers[9] == unix.IPPROTO_TCP && tcp[13]&(synFlag|ackFlag) == synFlag,
		}
		c.mu.Lock()
		c.packets = append(c.packets, p)
		c.mu.Unlock()
	}
}

// matching returns the packets that match, in the order of their arrival.
func (c *capture) matching(matches func(packet) bool) []packet {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.packets), func(p packet) bool { return !matches(p) })
}

// busiest returns the largest group of packets that arrived within a window.
func busiest(packets []packet, window time.Duration) []packet {
	var most []packet
	first := 0
	for last, p := range packets {
		for p.arrived.Sub(packets[first].arrived) >= window {
			first++
		}
		if group := packets[first : last+1]; len(group) > len(most) {
			most = group
		}
	}
	return most
}
