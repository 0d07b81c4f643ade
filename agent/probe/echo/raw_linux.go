package echo

import (
	"math"
	"syscall"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"
)

// Pings work without the options in this file, so their errors are ignored.

// blockAll is an ICMP filter, or a part of one, in which the bit of every type is set.
const blockAll = math.MaxUint32

// tuneRawReader makes a raw socket receive only echo replies. Otherwise the error messages for hundreds of dead
// addresses, which arrive at once, could fill its buffer.
func tuneRawReader(fd int, proto protocol) {
	if proto.domain == syscall.AF_INET {
		setFilter4(fd, blockAll&^(1<<ipv4.ICMPTypeEchoReply))
		return
	}
	filter := blockAll6()
	filter.Data[ipv6.ICMPTypeEchoReply/32] &^= 1 << (ipv6.ICMPTypeEchoReply % 32)
	unix.SetsockoptICMPv6Filter(fd, unix.SOL_ICMPV6, unix.ICMPV6_FILTER, filter)
}

// tuneRawWriter makes a raw socket receive nothing, and report a request that the kernel drops. Without IP_RECVERR, a
// write succeeds even if the ARP table or the interface's queue is full, and a living host would seem silent.
func tuneRawWriter(fd int, proto protocol) {
	unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, 0) // limits the error queue, which is never read
	if proto.domain == syscall.AF_INET {
		setFilter4(fd, blockAll)
		unix.SetsockoptInt(fd, unix.SOL_IP, unix.IP_RECVERR, 1)
		return
	}
	unix.SetsockoptICMPv6Filter(fd, unix.SOL_ICMPV6, unix.ICMPV6_FILTER, blockAll6())
	unix.SetsockoptInt(fd, unix.SOL_IPV6, unix.IPV6_RECVERR, 1)
}

func setFilter4(fd int, blocked uint32) {
	unix.SetsockoptInt(fd, unix.SOL_RAW, unix.ICMP_FILTER, int(blocked))
}

func blockAll6() *unix.ICMPv6Filter {
	var filter unix.ICMPv6Filter
	for i := range filter.Data {
		filter.Data[i] = blockAll
	}
	return &filter
}
