package echo

import (
	"encoding/binary"
	"syscall"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// token is a random number that identifies a request. It is in the payload, because a ping socket replaces the echo
// identifier, and a raw socket also receives the replies for other programs.
type token uint64

// The payload is the token followed by zeros. It has the size that ping(8) uses, which every device answers.
const (
	tokenSize   = 8
	payloadSize = 56
)

// protocol is ICMP for IPv4 or for IPv6.
type protocol struct {
	domain         int
	request, reply icmp.Type
}

func icmp4() protocol {
	return protocol{domain: syscall.AF_INET, request: ipv4.ICMPTypeEcho, reply: ipv4.ICMPTypeEchoReply}
}

func icmp6() protocol {
	return protocol{domain: syscall.AF_INET6, request: ipv6.ICMPTypeEchoRequest, reply: ipv6.ICMPTypeEchoReply}
}

// marshalRequest returns an echo request. For IPv6, the kernel adds the checksum.
func (p protocol) marshalRequest(id, seq uint16, t token) ([]byte, error) {
	payload := make([]byte, payloadSize)
	binary.BigEndian.PutUint64(payload, uint64(t))
	message := icmp.Message{Type: p.request, Body: &icmp.Echo{ID: int(id), Seq: int(seq), Data: payload}}
	return message.Marshal(nil)
}

// parseReply returns the token of an echo reply, or false for any other packet.
func (p protocol) parseReply(packet []byte) (token, bool) {
	if p.domain == syscall.AF_INET {
		packet = stripIPv4Header(packet)
	}
	message, err := icmp.ParseMessage(p.reply.Protocol(), packet)
	if err != nil || message.Type != p.reply {
		return 0, false
	}
	body, ok := message.Body.(*icmp.Echo)
	if !ok || len(body.Data) < tokenSize {
		return 0, false
	}
	return token(binary.BigEndian.Uint64(body.Data)), true
}

// stripIPv4Header removes the header that raw sockets, and ping sockets on macOS, deliver. No ICMP type looks like the
// first byte of such a header.
func stripIPv4Header(packet []byte) []byte {
	if len(packet) == 0 || packet[0]>>4 != ipv4.Version {
		return packet
	}
	headerSize := int(packet[0]&0x0f) * 4
	return packet[min(headerSize, len(packet)):]
}
