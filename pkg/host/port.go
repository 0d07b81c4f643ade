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
	sockets := socketsAt(addr)
	all, _ := filepath.Glob("/proc/[0-9]*/fd/*") // the pattern is valid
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

// socketsAt returns the local sockets that use the port of addr, listeners first, as /proc link targets:
// socket:[INODE].
func socketsAt(addr string) []string {
	host, port, _ := net.SplitHostPort(addr)
	number, _ := strconv.ParseUint(port, 10, 16)
	suffix, ip := fmt.Sprintf(":%04X", number), net.ParseIP(host)
	var listen, rest []string
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, _ := os.ReadFile(table) // Linux only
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

// meets reports whether a socket bound to local, in the format of /proc/net/tcp, conflicts with binding to ip.
func meets(local string, ip net.IP) bool {
	v4 := ip.To4()
	return strings.Trim(local, "0") == "" || ip == nil || ip.IsUnspecified() || v4 == nil ||
		local == fmt.Sprintf("%02X%02X%02X%02X", v4[3], v4[2], v4[1], v4[0])
}
