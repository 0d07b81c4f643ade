package disks

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/pkg/awa"
)

const dataDir = "/var/lib/are-we-alive"

// tableOf parses mounts of the form "DEVICE POINT KIND ro|rw OPTIONS [copy]". It mounts them in order, on a root.
func tableOf(lines ...string) (table []mount) {
	for _, line := range append([]string{"root / ext4 rw rw,errors=remount-ro"}, lines...) {
		f := strings.Fields(line)
		table = append(table, mount{id: len(table) + 1, parent: mountOf(f[1], table).id, device: f[0], point: f[1],
			kind: f[2], isReadOnly: f[3] == "ro", options: strings.Split(f[4], ","), isCopy: len(f) > 5})
	}
	return table
}

func TestJudge(t *testing.T) {
	t.Parallel()
	const (
		readOnly = " became read-only after an error"
		noSpace  = " has no space left"
		shutDown = " was shut down after an error"
		pulled   = "a /backup ext4 rw rw,shutdown"
	)
	type texts = map[awa.HealthCode]string
	full := answer{bytes: 1 << 30, freeBytes: 4096}
	failed := func(detail string) texts { return texts{awa.FileSystemFailed: detail} }
	tests := map[string]struct {
		mounts     []string
		answers    map[string]answer // by directory
		newError   bool              // on the last file system
		writeError error
		ignored    []string
		want       texts
	}{
		"a healthy server": {},
		"a full own disk has one code": {answers: map[string]answer{"/": full, dataDir: full},
			want: texts{awa.DiskFull: dataDir + noSpace}},
		"an own disk without inodes": {answers: map[string]answer{dataDir: {space: space{inodes: 9}}},
			want: texts{awa.DiskFull: dataDir + " has no inodes left"}},
		"a quota": {writeError: syscall.EDQUOT,
			want: texts{awa.DiskFull: fmt.Sprintf("writing to %s fails (%v)", dataDir, syscall.EDQUOT)}},
		"a failed own disk has one code": {mounts: []string{"a /var ext4 rw rw,emergency_ro"}, writeError: syscall.EROFS,
			want: texts{awa.DiskReadOnly: "writing to " + dataDir + " fails (read-only file system)"}},
		"an I/O error": {writeError: fmt.Errorf("sync: %w", syscall.EIO),
			want: texts{awa.DiskReadOnly: "writing to " + dataDir + " fails (input/output error)"}},
		"a lack of descriptors": {writeError: syscall.EMFILE},
		"the own disk can't be ignored": {answers: map[string]answer{dataDir: full}, ignored: []string{"/", dataDir},
			want: texts{awa.DiskFull: dataDir + noSpace}},

		"ext4 after an error": {mounts: []string{"a /srv ext4 rw rw,emergency_ro", "a /mnt/view ext4 ro rw,emergency_ro"},
			want: failed("/srv" + readOnly)},
		"ext4 after an error, on an older kernel": {mounts: []string{"a /srv ext4 rw ro"}, newError: true,
			want: failed("/srv had an error and needs fsck")},
		"ext4 that goes on after an error":  {mounts: []string{"a /srv ext4 rw rw"}, newError: true},
		"ext4 that is read-only on purpose": {mounts: []string{"a /srv ext4 ro ro,errors=remount-ro"}},
		"ext4 in a sandbox":                 {mounts: []string{"a /srv ext4 ro rw,errors=remount-ro"}},
		"a damaged ext4 that is read-only on purpose": {mounts: []string{"a /srv ext4 ro ro,errors=remount-ro"},
			newError: true},
		"a snapshot without its journal, in a sandbox": {mounts: []string{"a /srv ext4 ro ro,norecovery copy"},
			newError: true},
		"a writable ext4 without its journal": {mounts: []string{"a /srv ext4 rw rw,norecovery,errors=remount-ro"},
			newError: true, want: failed("/srv had an error and needs fsck")},
		"a failed ext4 with a read-only view": {mounts: []string{"a /srv ext4 rw ro", "a /opt ext4 ro ro"},
			newError: true, want: failed("/srv had an error and needs fsck")},
		"a failed ext4 in a sandbox": {mounts: []string{"a /srv ext4 ro ro copy"}, newError: true,
			want: failed("/srv had an error and needs fsck")},
		"btrfs that was remounted outside a sandbox": {mounts: []string{"a /srv btrfs rw ro copy"}},
		"XFS and ext4 that were shut down": {mounts: []string{"a /a xfs rw rw", "b /b ext4 rw rw,shutdown"},
			answers: map[string]answer{"/a": {hasIOError: true}},
			want:    failed("/a was shut down after an error, /b was shut down after an error")},
		"btrfs after an error":               {mounts: []string{"a /srv btrfs rw ro"}, want: failed("/srv" + readOnly)},
		"btrfs that is read-only on purpose": {mounts: []string{"a /srv btrfs ro ro", "a /opt btrfs rw ro"}},
		"a pulled stick":                     {mounts: []string{"a /media/usb ext4 rw rw,shutdown"}},
		"a container's volume":               {mounts: []string{"a /var/lib/kubelet/pods/x ext4 rw rw,shutdown"}},
		"a mount point with an escape code": {mounts: []string{"a /srv/\x1b[2J btrfs rw ro"},
			want: failed("/srv/?[2J" + readOnly)},

		"a pulled disk":               {mounts: []string{pulled}, want: failed("/backup" + shutDown)},
		"the next disk hides it":      {mounts: []string{pulled, "b /backup ext4 rw rw"}},
		"a network mount hides it":    {mounts: []string{pulled, "b /backup nfs rw rw"}},
		"a mount further up hides it": {mounts: []string{"a /mnt/x/usb ext4 rw rw,shutdown", "b /mnt ext4 rw rw"}},
		"the disk that it is on is hidden": {mounts: []string{"a /mnt/x ext4 rw rw", "b /mnt/x/usb ext4 rw rw,shutdown",
			"c /mnt ext4 rw rw"}},
		"the next disk fails too": {mounts: []string{pulled, "b /backup ext4 rw rw,emergency_ro"},
			want: failed("/backup" + readOnly)},
		"a pulled disk with a second mount": {mounts: []string{pulled, "a /srv ext4 rw rw,shutdown", "b /backup xfs rw rw"},
			want: failed("/srv" + shutDown)},
		"mounts below and beside a pulled disk": {mounts: []string{pulled, "b /backup/x xfs rw rw", "c /back xfs rw rw"},
			want: failed("/backup" + shutDown)},
		"a mount on the root hides nothing": {mounts: []string{pulled, "b / tmpfs rw rw"},
			want: failed("/backup" + shutDown)},

		"a full system volume": {mounts: []string{"a /srv/view ext4 rw rw", "a /var/log ext4 rw rw"},
			answers: map[string]answer{"/var/log": full}, want: texts{awa.FileSystemFull: "/var/log" + noSpace}},
		"a full root beside the agent's disk": {mounts: []string{"a /var ext4 rw rw"},
			answers: map[string]answer{"/": full}, want: texts{awa.FileSystemFull: "/" + noSpace}},
		"a large volume with 0.1% left": {mounts: []string{"a /home ext4 rw rw"},
			answers: map[string]answer{"/home": {space: space{bytes: 1 << 40, freeBytes: 1 << 30}}}},
		"a small volume with 5% left": {mounts: []string{"a /tmp tmpfs rw rw"},
			answers: map[string]answer{"/tmp": {space: space{bytes: 20 << 20, freeBytes: 1 << 20}}}},
		"other full volumes": {mounts: []string{"a /boot ext4 rw rw", "b /srv xfs rw rw", "c /var/lib/image ext4 ro ro"},
			answers: map[string]answer{"/boot": full, "/srv": full, "/var/lib/image": full}},
		"ignored volumes": {mounts: []string{"a /var/log ext4 rw rw", "b /mnt/usb ext4 rw rw,shutdown"},
			answers: map[string]answer{"/var/log": full}, ignored: []string{"/var/log/", "/mnt/*"}},
		"an ignored volume doesn't cover those below it": {mounts: []string{"a /srv btrfs rw ro"}, ignored: []string{"/"},
			want: failed("/srv" + readOnly)},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := fileSystemsOf(tableOf(test.mounts...), dataDir)
			for i, fs := range all {
				all[i].answer = test.answers[fs.touch]
			}
			all[len(all)-1].hasNewError = test.newError
			e := evidence{dataDir: dataDir, dataSpace: test.answers[dataDir].space, writeError: test.writeError,
				fileSystems: all}
			if got := judge(e, test.ignored).Vitals().Disks; !maps.Equal(got, test.want) {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestFileSystemsOf_touchesOnlyLocalPaths(t *testing.T) {
	t.Parallel()
	table := tableOf(
		"a /home nfs4 rw rw", "b /home/local xfs rw rw", "c /tmp fuse.sshfs rw rw",
		"d /var/log ext4 rw rw", "e /var/log nfs rw rw",
		"f /backup autofs rw rw", "g /backup xfs rw rw",
		"h /srv xfs rw rw", "h /opt xfs rw rw", "i /data ext4 rw rw",
	)
	var touched []string
	for _, fs := range fileSystemsOf(table, dataDir) {
		if fs.touch != "" {
			touched = append(touched, fs.touch)
		}
	}
	if want := []string{"/", "/srv"}; !slices.Equal(touched, want) {
		t.Errorf("it touches %q, want %q", touched, want)
	}
}

// An initramfs can mount a disk before the one that it ends up on.
func TestWithoutHidden_ignoresTheOrder(t *testing.T) {
	t.Parallel()
	table := tableOf("a /srv ext4 rw rw", "b /srv/db xfs rw rw", "old /backup ext4 rw rw", "c /backup ext4 rw rw")
	slices.Reverse(table)
	var got []string
	for _, m := range withoutHidden(table) {
		got = append(got, m.device)
	}
	if want := []string{"c", "b", "a", "root"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCheckPatterns(t *testing.T) {
	t.Parallel()
	for pattern, isValid := range map[string]bool{"/": true, "/mnt/*": true, "": false, "var/log": false, "/mnt/[": false} {
		if err := CheckPatterns([]string{pattern}); (err == nil) != isValid {
			t.Errorf("%q: got %v, want valid = %v", pattern, err, isValid)
		}
	}
}

func TestXFSMountsOf(t *testing.T) {
	t.Parallel()
	table := tableOf("a /srv/db xfs rw rw", "b /var/log ext4 rw rw", "c /mnt/usb xfs rw rw", "d /media/stick xfs rw rw",
		"e /home nfs rw rw", "f /home/local xfs rw rw", "g /var xfs rw rw")
	got := xfsMountsOf(fileSystemsOf(table, dataDir), []string{"/mnt/*"})
	if want := []string{"/srv/db", "/var"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
