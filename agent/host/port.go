package host

import (
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"are-we-alive/pkg/awa"
)

// IsTaken reports whether err means that a port is in use, which may be temporary.
func IsTaken(err error) bool { return errors.Is(err, syscall.EADDRINUSE) }

// UserOf names the process that has the port of addr, or returns "another program" if it is not visible. The agent's
// service sees only its own processes.
func UserOf(addr string) string {
	if program, pid := PortUser(addr); pid != 0 {
		return fmt.Sprintf("%s (process %d)", program, pid)
	}
	return "another program"
}

// PortUser returns the name and pid of the process that listens on the port of addr, or otherwise uses it as a source
// port. It returns "" and 0 if that process is not visible.
func PortUser(addr string) (program string, pid int) {
	host, _, _ := net.SplitHostPort(addr)
	ip := net.ParseIP(host)
	isSpecificIPv4 := ip.To4() != nil && !ip.IsUnspecified()
	sockets := slices.DeleteFunc(socketsAt(addr), func(s socket) bool { // those that don't conflict with binding to ip
		hasNoProcess := s.inode == "0"
		isElsewhere := isSpecificIPv4 && !s.local.IsUnspecified() && !s.local.Equal(ip)
		return hasNoProcess || isElsewhere
	})
	if i := slices.IndexFunc(sockets, func(s socket) bool { return s.state == listening }); i > 0 {
		sockets[0], sockets[i] = sockets[i], sockets[0]
	}
	all, _ := filepath.Glob("/proc/[0-9]*/fd/*") // the pattern is valid
	for _, s := range sockets {
		for _, fd := range all {
			if to, err := os.Readlink(fd); err == nil && to == "socket:["+s.inode+"]" {
				process := filepath.Dir(filepath.Dir(fd))
				name, _ := os.ReadFile(process + "/comm")
				fmt.Sscan(filepath.Base(process), &pid)
				return awa.CleanText(strings.TrimSpace(string(name))), pid
			}
		}
	}
	return "", 0
}

// Callers returns the hosts that are connected to the port of addr. Agents keep their connections open, so they appear
// here.
func Callers(addr string) (hosts []string) {
	for _, s := range socketsAt(addr) {
		host := s.remote.String()
		if s.state == established && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// socket is a line of /proc/net/tcp, which any user can read.
type socket struct {
	local, remote net.IP
	state, inode  string
}

// States of a socket.
const (
	established = "01"
	listening   = "0A"
)

// socketsAt returns the local sockets that use the port of addr.
func socketsAt(addr string) (all []socket) {
	_, port, _ := net.SplitHostPort(addr)
	number, _ := strconv.ParseUint(port, 10, 16)
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, _ := os.ReadFile(table) // Linux only
		for line := range strings.Lines(string(text)) {
			// sl, local address, remote address, state, queues, timer, retransmits, uid, timeout, inode
			fields := strings.Fields(line)
			if len(fields) >= 10 && strings.HasSuffix(fields[1], fmt.Sprintf(":%04X", number)) {
				all = append(all, socket{local: ipOf(fields[1]), remote: ipOf(fields[2]), state: fields[3], inode: fields[9]})
			}
		}
	}
	return all
}

// ipOf parses ADDRESS:PORT in /proc/net/tcp, where the address consists of little-endian words.
func ipOf(text string) net.IP {
	text, _, _ = strings.Cut(text, ":")
	ip, _ := hex.DecodeString(text)
	for word := range slices.Chunk(ip, 4) {
		slices.Reverse(word)
	}
	return ip
}
