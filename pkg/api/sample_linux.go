package api

import (
	"net"
	"time"

	"are-we-alive/pkg/socket"
)

// optionSACK is TCPI_OPT_SACK of linux/tcp.h.
const optionSACK = 2

// readTCPCounts returns the counters of a connection. ok is false if it has none, or they don't count duplicates.
func readTCPCounts(conn net.Conn) (counts tcpCounts, ok bool) {
	info, ok := socket.Info(conn)
	if !ok {
		return tcpCounts{}, false
	}
	hasDuplicates := info.Bytes_sent > 0 // both fields came with Linux 4.19
	if !hasDuplicates || info.Options&optionSACK == 0 {
		return tcpCounts{}, false
	}
	return tcpCounts{retransmitted: info.Total_retrans, duplicates: info.Dsack_dups}, true
}

// missesKeepAlives reports whether the other end of an idle connection has stopped answering keep-alive probes.
func missesKeepAlives(conn net.Conn) bool {
	info, ok := socket.Info(conn)
	return ok && info.Probes > 0 && time.Duration(info.Last_ack_recv)*time.Millisecond >= keepAliveOverdue
}
