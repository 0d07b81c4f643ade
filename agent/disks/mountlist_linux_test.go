package disks

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"are-we-alive/pkg/awa"
)

func TestMountList(t *testing.T) {
	table := &fstest.MapFile{}
	list := mountList{root: fstest.MapFS{"proc/self/mountinfo": table}, dataDir: "/"}
	mountRoot := func(options string) {
		var text strings.Builder
		fmt.Fprintf(&text, "1 0 8:1 / / rw - ext4 /dev/sda1 %s\n", options)
		for id := 2; id <= 2000; id++ {
			fmt.Fprintf(&text, "%d 1 0:%[1]d / /srv/%[1]d rw - tmpfs tmpfs rw\n", id)
		}
		table.Data = []byte(text.String())
	}
	rootFailure := func() awa.VolumeKind {
		all, err := list.fileSystems()
		if err != nil || len(all) != 2000 {
			t.Fatalf("got %d file systems (%v)", len(all), err)
		}
		return all[0].failure()
	}
	mountRoot("rw")
	if allocations := testing.AllocsPerRun(1, func() { rootFailure() }); allocations > 200 {
		t.Errorf("an unchanged table takes %.0f allocations", allocations)
	}
	mountRoot("rw,emergency_ro")
	if rootFailure() == "" {
		t.Error("a change of the table is missed")
	}
}
