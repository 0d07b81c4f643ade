package host

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"are-we-alive/pkg/awa"
)

// IsTaken reports whether a port can't be opened because another program has it, which may end.
func IsTaken(err error) bool { return errors.Is(err, syscall.EADDRINUSE) }

// UserOf names the program that has the port of an address, "another program" where that can't be seen: the service
// of the agent sees its own processes only.
func UserOf(addr string) string {
	if program, pid := PortUser(addr); pid != 0 {
		return fmt.Sprintf("%s (process %d)", program, pid)
	}
	return "another program"
}

// PortUser returns the program that has the port of an address, and its process: one that listens there, or otherwise one
// that has made a connection from there. It is "" and 0 where this process can't see it.
func PortUser(addr string) (program string, pid int) {
	sockets := socketsAt(addr)
	all, _ := filepath.Glob("/proc/[0-9]*/fd/*") // the pattern is good
	for _, socket := range sockets {
		for _, fd := range all {
			if to, err := os.Readlink(fd); err == nil && to == socket {
				process := filepath.Dir(filepath.Dir(fd))
				name, _ := os.ReadFile(process + "/comm")
				fmt.Sscan(filepath.Base(process), &pid)
				return awa.CleanText(strings.TrimSpace(string(name))), pid
			}
		}
	}
	return "", 0
}

// socketsAt returns the sockets of this machine that have the port of an address, as links in /proc name them: those
// that listen first.
func socketsAt(addr string) []string {
	host, port, _ := net.SplitHostPort(addr)
	number, _ := strconv.ParseUint(port, 10, 16)
	suffix, ip := fmt.Sprintf(":%04X", number), net.ParseIP(host)
	var listen, rest []string
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, _ := os.ReadFile(table) // which other systems don't have
		for line := range strings.Lines(string(text)) {
			// sl, local address, remote address, state, queues, timer, retransmits, uid, timeout, inode
			words := strings.Fields(line)
			if len(words) < 10 || words[9] == "0" || !strings.HasSuffix(words[1], suffix) ||
				!meets(strings.TrimSuffix(words[1], suffix), ip) {
				continue
			}
			const listening = "0A"
			if socket := "socket:[" + words[9] + "]"; words[3] == listening {
				listen = append(listen, socket)
			} else {
				rest = append(rest, socket)
			}
		}
	}
	return append(listen, rest...)
}

// meets reports whether a socket at an address, as /proc/net/tcp writes it, is in the way of one at an IP address.
func meets(local string, ip net.IP) bool {
	v4 := ip.To4()
	return strings.Trim(local, "0") == "" || ip == nil || ip.IsUnspecified() || v4 == nil ||
		local == fmt.Sprintf("%02X%02X%02X%02X", v4[3], v4[2], v4[1], v4[0])
}
