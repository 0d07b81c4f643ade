//go:build !linux

package api

import "net"

// readTCPCounts reports that this system has no counters.
func readTCPCounts(net.Conn) (counts tcpCounts, ok bool) { return tcpCounts{}, false }

func missesKeepAlives(net.Conn) bool { return false }
