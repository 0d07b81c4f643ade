package disks

import (
	"fmt"
	"syscall"
	"testing"
	"testing/fstest"
	"testing/synctest"

	"are-we-alive/pkg/awa"
)

// btrfsWith returns the files in sys of a btrfs. kind is metadata or mixed, and the sizes are in KiB.
func btrfsWith(kind string, total, used, reserve int) fstest.MapFS {
	root := fstest.MapFS{}
	for name, size := range map[string]int{
		kind + "/total_bytes": total, kind + "/bytes_used": used, "global_rsv_size": reserve,
		"system/total_bytes": 8192, "system/bytes_used": 8000,
	} {
		root["sys/fs/btrfs/1234/allocation/"+name] = &fstest.MapFile{Data: fmt.Appendln(nil, size<<10)}
	}
	return root
}

func TestMayLackMetadata(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		root fstest.MapFS
		want bool
	}{
		"new":                  {btrfsWith("metadata", 8192, 128, 5632), false},
		"in use":               {btrfsWith("metadata", 1<<20, 700<<10, 100<<10), false},
		"full":                 {btrfsWith("metadata", 32768, 23248, 5632), true},
		"only the reserve":     {btrfsWith("metadata", 4<<20, 3580<<10, 512<<10), true},
		"mixed with the data":  {btrfsWith("mixed", 125952, 123524, 1408), true},
		"a container lacks it": {fstest.MapFS{}, true},
	} {
		if got := mayLackMetadata(test.root); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

func TestMonitor_btrfsWithoutMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		creations, failure := 0, error(syscall.ENOSPC)
		s.collector.create = func(string) error {
			creations++
			return failure
		}
		s.after(3, awa.DiskFull, "") // an ext4
		s.collector.ask = func(string) answer { return answer{isBtrfs: true} }
		s.collector.root = btrfsWith("metadata", 32768, 128, 5632)
		s.after(3, awa.DiskFull, "")
		if creations > 0 {
			t.Errorf("healthy disks got %d new files", creations)
		}
		s.collector.root = btrfsWith("metadata", 32768, 23248, 5632)
		s.after(3, awa.DiskFull, "writing to "+dataDir+" fails (no space left on device)")
		failure = nil
		s.after(3, awa.DiskFull, "")
	})
}
