package disks

import (
	"strings"
	"testing"
	"testing/synctest"
)

func TestUnwatched(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		mounts, ignored []string
		want            string
	}{
		"watched ones":        {mounts: []string{"a /a xfs rw rw", "b /b btrfs rw rw", "c /c ext4 rw rw", "d /d tmpfs rw rw"}},
		"network and FUSE":    {mounts: []string{"a /a nfs4 rw rw", "b /b fuse.sshfs rw rw"}, want: "/a /b"},
		"an XFS below NFS":    {mounts: []string{"a /a nfs rw rw", "b /a/b xfs rw rw"}, want: "/a/b /a"},
		"a btrfs with a view": {mounts: []string{"a /a btrfs rw rw", "a /view btrfs ro rw"}, want: "/a"},
		"a read-only btrfs":   {mounts: []string{"a /a btrfs ro ro"}},
		"ZFS":                 {mounts: []string{"a /tank zfs rw rw"}, want: "/tank"},
		"the agent's own":     {mounts: []string{"a /var/lib nfs rw rw"}},
		"ignored":             {mounts: []string{"a /a nfs rw rw"}, ignored: []string{"/a"}},
		"nobody's files": {mounts: []string{"a /proc/stat fuse.lxcfs rw rw", "b /run/user/0/doc fuse.portal rw rw",
			"c /snap/a squashfs ro ro"}},
	} {
		table := tableOf(test.mounts...)
		e := evidence{fileSystems: append(fileSystemsOf(table, dataDir), remoteOf(table, dataDir)...)}
		if got := strings.Join(unwatched(e, test.ignored), " "); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
		if faults := judge(e, nil); len(faults) > 0 {
			t.Errorf("%s: got the faults %v", name, faults)
		}
	}
}

func TestMonitor_namesAMountThatItCantReach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.collector.ask = func(dir string) answer { return answer{isDenied: dir == "/var/log"} }
		s.Begin(t.Context())
		if got := strings.Join(s.Unwatched(), " "); got != "/var/log" || s.Faults() != nil {
			t.Errorf("got %q and the faults %v, want only /var/log", got, s.Faults())
		}
	})
}
