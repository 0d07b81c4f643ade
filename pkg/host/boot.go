// Package host asks the operating system when the server booted and which process uses a port. It also provides
// listeners that combine ports or wait for a busy port. It knows nothing of the cluster. This package is for the agent
// only.
package host

import (
	"bytes"
	"net"
	"os"
	"strconv"
	"strings"
	"time"
)

// Boot is the last start of the server.
type Boot struct {
	ID string    // made by the kernel at each start, "" when it can't be read
	At time.Time // zero if unknown; includes a monotonic clock reading
}

// bootDigits is how many digits of the kernel's boot id are shown: enough to tell two apart.
const bootDigits = 16

// ReadBoot reads the boot id and boot time from /proc. A nonempty boot overrides the kernel's id. A container counts as
// its own server if it has its own boot id or uptime, or if its first process is visible.
func ReadBoot(now time.Time, boot string) Boot {
	if b, err := os.ReadFile("/proc/sys/kernel/random/boot_id"); err == nil && boot == "" {
		boot = string(bytes.TrimSpace(b))
	}
	boot = strings.ReplaceAll(boot, "-", "")
	m := Boot{ID: boot[:min(len(boot), bootDigits)]}
	b, err := os.ReadFile("/proc/uptime")
	if err != nil {
		return m
	}
	up, ok := parseUptime(string(b))
	if !ok {
		return m
	}
	m.At = now.Add(-up)
	if b, err := os.ReadFile("/proc/1/stat"); err == nil { // may be hidden from users other than root
		if first, ok := parseStart(string(b)); ok && first < up {
			m.At = now.Add(first - up)
		}
	}
	return m
}

// parseUptime reads /proc/uptime (proc_uptime(5)): seconds since the start.
func parseUptime(s string) (time.Duration, bool) {
	first, _, _ := strings.Cut(s, " ")
	return parseSeconds(first)
}

// parseStart parses a process's start time from its stat file (proc_pid_stat(5)): field 22, in hundredths of a second
// since boot.
func parseStart(s string) (time.Duration, bool) {
	fields := strings.Fields(s[strings.LastIndexByte(s, ')')+1:]) // the process name can contain any character
	if len(fields) < 20 {
		return 0, false
	}
	return parseSeconds(fields[19] + "e-2")
}

func parseSeconds(s string) (time.Duration, bool) {
	f, err := strconv.ParseFloat(s, 64)
	const most = 1e9 // some thirty years
	return time.Duration(f * float64(time.Second)), err == nil && f >= 0 && f < most
}

// UnixAt returns t in Unix seconds on a clock that currently shows now, or 0 for the zero time. It measures t's age
// with the monotonic clock, so the result moves with the wall clock when that is set.
func UnixAt(t, now time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return max(now.Add(-time.Since(t)).Round(time.Second).Unix(), 0)
}

// MACAddr returns the hardware address of the first network interface that has one.
func MACAddr() string {
	all, _ := net.Interfaces() // on error, return the zero address
	for _, i := range all {
		if len(i.HardwareAddr) == 6 && !bytes.Equal(i.HardwareAddr, make([]byte, 6)) {
			return i.HardwareAddr.String()
		}
	}
	return "00:00:00:00:00:00"
}
