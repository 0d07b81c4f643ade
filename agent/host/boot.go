// Package host asks the operating system when the server booted, which addresses lead to it, which process uses a port,
// and whether a file is a copy. It also provides listeners that combine ports or wait for a busy port, and keeps the
// agent's capabilities from its child processes. It knows nothing of the cluster. This package is for the agent only.
package host

import (
	"bytes"
	"cmp"
	"net"
	"os"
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

// ReadBoot reads the boot id and boot time from /proc. A nonempty id overrides the kernel's id. A container counts as
// its own server if it has its own boot id or uptime, or if its first process is visible.
func ReadBoot(now time.Time, id string) Boot {
	read := func(name string) string {
		b, _ := os.ReadFile("/proc/" + name) // Linux only, and 1/stat may be hidden from users other than root
		return strings.TrimSpace(string(b))
	}
	id = cmp.Or(id, read("sys/kernel/random/boot_id"))
	return Boot{ID: ShortBootID(id), At: bootTime(now, read("uptime"), read("1/stat"))}
}

// ShortBootID returns a boot id of the kernel or of systemd as in Boot.ID.
func ShortBootID(id string) string {
	id = strings.ReplaceAll(id, "-", "")
	return id[:min(len(id), bootDigits)]
}

// MachineID returns the server's machine-id(5), or "" if it has none.
func MachineID() string {
	id, _ := os.ReadFile("/etc/machine-id")
	return strings.TrimSpace(string(id))
}

// bootTime returns when the first process started, or otherwise the kernel, or the zero time. uptime starts with the
// kernel's age in seconds (proc_uptime(5)). Field 22 of stat is that age when the process started, in hundredths of a
// second (proc_pid_stat(5)).
func bootTime(now time.Time, uptime, stat string) time.Time {
	seconds, _, _ := strings.Cut(uptime, " ")
	up, err := time.ParseDuration(seconds + "s")
	if err != nil || up < 0 {
		return time.Time{}
	}
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:]) // the process name can contain any character
	if len(fields) >= 20 {
		if first, err := time.ParseDuration(fields[19] + "0ms"); err == nil && first < up {
			up -= first
		}
	}
	return now.Add(-up)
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
