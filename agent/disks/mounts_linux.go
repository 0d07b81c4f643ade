package disks

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/moby/sys/mountinfo"
)

// readMounts returns the mount table. It touches none of the file systems.
func readMounts() ([]mount, error) {
	infos, err := mountinfo.GetMounts(nil)
	if err != nil {
		return nil, err
	}
	table := make([]mount, len(infos))
	for i, m := range infos {
		table[i] = mount{
			device:     fmt.Sprintf("%d:%d", m.Major, m.Minor),
			point:      m.Mountpoint,
			kind:       m.FSType,
			isReadOnly: slices.Contains(strings.Split(m.Options, ","), "ro"),
			options:    strings.Split(m.VFSOptions, ","),
		}
	}
	return table, nil
}

// addExt4Errors adds what the kernel has recorded about the errors of an ext4. It touches no disk.
func addExt4Errors(fs *fileSystem) {
	link, err := os.Readlink("/sys/dev/block/" + fs.device)
	if err != nil {
		return
	}
	name := filepath.Base(link)
	text, _ := os.ReadFile("/sys/fs/ext4/" + name + "/last_error_time")
	at, _ := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64) // 0 if there is none, or it can't be read
	// An older error stays on record until an fsck, although the file system works.
	if at == 0 || !isSinceBoot(time.Unix(at, 0)) {
		return
	}
	fs.hasNewError = true
	// The mount table omits errors=remount-ro if that is the file system's own default.
	options, _ := os.ReadFile("/proc/fs/ext4/" + name + "/options")
	fs.options = slices.Concat(fs.options, strings.Fields(string(options)))
}

func isSinceBoot(t time.Time) bool {
	var system syscall.Sysinfo_t
	if syscall.Sysinfo(&system) != nil {
		return false
	}
	age := time.Since(t)
	return age >= 0 && age < time.Duration(system.Uptime)*time.Second
}
