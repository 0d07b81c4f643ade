package api

import (
	"net"

	"golang.org/x/sys/unix"
)

// optionSACK is TCPI_OPT_SACK of linux/tcp.h.
const optionSACK = 2

// readTCPCounts returns the counters of a connection. ok is false if it has none, or they don't count duplicates.
func readTCPCounts(conn net.Conn) (counts tcpCounts, ok bool) {
	socket, isSocket := socketOf(conn)
	if !isSocket {
		return tcpCounts{}, false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return tcpCounts{}, false
	}
	var info *unix.TCPInfo
	var infoErr error
	err = raw.Control(func(fd uintptr) { info, infoErr = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) })
	if err != nil || infoErr != nil {
		return tcpCounts{}, false
	}
	hasDuplicates := info.Bytes_sent > 0 // both fields came with Linux 4.19
	if !hasDuplicates || info.Options&optionSACK == 0 {
		return tcpCounts{}, false
	}
	return tcpCounts{retransmitted: info.Total_retrans, duplicates: info.Dsack_dups}, true
}
