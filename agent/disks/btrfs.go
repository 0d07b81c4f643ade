package disks

import (
	"errors"
	"io/fs"
	"os"
	"path"
)

// btrfsMagic is the type of a btrfs in the result of statfs.
const btrfsMagic = 0x9123683e

// mayLackMetadata reports whether one of the server's btrfs has nearly used up the space that it has set aside for
// metadata. If it can't set aside more, it takes no new file, although it shows free space and takes the agent's regular
// writes. root has sys. Without the kernel's figures, the result is true.
func mayLackMetadata(root fs.FS) bool {
	totals, _ := fs.Glob(root, "sys/fs/btrfs/*/allocation/*/total_bytes") // the pattern is valid
	for _, file := range totals {
		dir := path.Dir(file)
		if kind := path.Base(dir); kind != "metadata" && kind != "mixed" {
			continue
		}
		total, used := readNumber(root, file), readNumber(root, dir+"/bytes_used")
		withheld := readNumber(root, dir+"/bytes_readonly") + readNumber(root, path.Dir(dir)+"/global_rsv_size")
		isNew := used < total/4 // it starts with less room than fullBelow
		if total-used-withheld < fullBelow && !isNew {
			return true
		}
	}
	return len(totals) == 0
}

// createEmptyFile creates a file in a directory, and removes it. That needs only metadata.
func createEmptyFile(dir string) error {
	f, err := os.CreateTemp(dir, ".awa-room-*")
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}
