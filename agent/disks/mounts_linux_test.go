package disks

import (
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"testing"
	"testing/fstest"
	"time"

	"are-we-alive/pkg/awa"
)

func TestAddRecords(t *testing.T) {
	t.Parallel()
	const (
		sys       = "0:20 /sys sysfs rw rw"
		ext4      = "8:1 /srv ext4 rw rw"
		needsFsck = "had an error and needs fsck"
		lost      = "has lost its disk"
		eio       = 2
		corrupted = 5
		erofs     = 8
	)
	type record struct {
		at   int64
		code int
	}
	now, beforeBoot := time.Now().Unix(), int64(1e9)
	tests := map[string]struct {
		mounts      []string // the last one is judged
		first, last record
		options     string
		kernel      string
		hasNoLink   bool
		want        string
	}{
		"no error":                      {mounts: []string{sys, ext4}},
		"an I/O error":                  {mounts: []string{sys, ext4}, last: record{now, eio}, want: needsFsck},
		"an aborted journal":            {mounts: []string{sys, ext4}, last: record{now, erofs}, want: needsFsck},
		"an I/O error before the boot":  {mounts: []string{sys, ext4}, last: record{beforeBoot, eio}},
		"a code that fsck leaves":       {mounts: []string{sys, ext4}, last: record{0, eio}},
		"damage that doesn't stop ext4": {mounts: []string{sys, ext4}, last: record{now, corrupted}},
		"damage that stops ext4": {mounts: []string{sys, ext4}, last: record{now, corrupted},
			options: "rw\nerrors=remount-ro\n", want: needsFsck},
		"damage after an I/O error": {mounts: []string{sys, ext4}, first: record{now, eio}, last: record{now, corrupted},
			want: needsFsck},
		"damage after an old I/O error": {mounts: []string{sys, ext4}, first: record{beforeBoot, eio},
			last: record{now, corrupted}},
		"an I/O error of a read-only ext4": {mounts: []string{sys, "8:1 /srv ext4 ro ro"}, last: record{now, eio},
			want: needsFsck},
		"a snapshot with its origin's error": {mounts: []string{sys, "8:1 /srv ext4 ro ro,norecovery"},
			last: record{now, eio}},

		"an I/O error on Linux 6.14": {mounts: []string{sys, ext4}, last: record{now, eio}, kernel: "6.14.0-37-generic",
			want: needsFsck},
		"an I/O error on Linux 5.15":     {mounts: []string{sys, ext4}, last: record{now, eio}, kernel: "5.15.0", want: needsFsck},
		"a survived error on Linux 6.15": {mounts: []string{sys, ext4}, last: record{now, eio}, kernel: "6.15-rc7"},
		"mounted again on Linux 7": {mounts: []string{sys, ext4}, last: record{now, corrupted}, kernel: "7.0.1",
			options: "errors=remount-ro\n"},
		"given up by Linux 6.15": {mounts: []string{sys, ext4 + ",emergency_ro"}, last: record{now, erofs}, kernel: "6.15.0",
			want: "became read-only after an error"},

		"an ext4 without its disk": {mounts: []string{sys, ext4}, hasNoLink: true, want: lost},
		"an XFS without its disk":  {mounts: []string{sys, "8:1 /srv xfs rw rw"}, hasNoLink: true, want: lost},
		"btrfs never has a link":   {mounts: []string{sys, "0:41 /srv btrfs rw rw"}},
		"a container without /sys": {mounts: []string{ext4}, hasNoLink: true},
		"a container that hides the links": {mounts: []string{sys, "0:21 /sys/dev/block tmpfs ro ro", ext4},
			hasNoLink: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := fstest.MapFS{
				"proc/fs/ext4/sda1/options": {Data: []byte(test.options)},
				"proc/sys/kernel/osrelease": {Data: []byte(test.kernel)},
			}
			if !test.hasNoLink {
				root["sys/dev/block/8:1"] = &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte("../../block/sda/sda1")}
			}
			for which, r := range map[string]record{"first": test.first, "last": test.last} {
				root["sys/fs/ext4/sda1/"+which+"_error_time"] = &fstest.MapFile{Data: fmt.Appendln(nil, r.at)}
				root["sys/fs/ext4/sda1/"+which+"_error_errcode"] = &fstest.MapFile{Data: fmt.Appendln(nil, r.code)}
			}
			table := tableOf(test.mounts...)
			all := fileSystemsOf(table, dataDir)
			addRecords(all, table, root)
			if got := all[len(all)-1].failure().String(); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestJudge_ext4ThatHasSurvivedAnError(t *testing.T) {
	t.Parallel()
	const read, journal, damagedData = "__ext4_find_entry", "ext4_journal_check_start", 5
	failed, warns := []awa.HealthCode{awa.FileSystemFailed}, []awa.HealthCode{awa.FileSystemError}
	for name, test := range map[string]struct {
		count, code int
		first, last string // the functions that have reported the errors
		options     string
		kernel      string
		want        []awa.HealthCode
	}{
		"one failed read":           {count: 1, code: ext4IOError, first: read, last: read, want: warns},
		"two failed reads":          {count: 2, code: ext4IOError, first: read, last: read, want: warns},
		"three failed reads":        {count: 3, code: ext4IOError, first: read, last: read, want: failed},
		"an unknown count":          {code: ext4IOError, first: read, last: read, want: failed},
		"an unknown function":       {count: 1, code: ext4IOError, want: failed},
		"the journal fails first":   {count: 2, code: ext4IOError, first: journal, last: read, want: failed},
		"the journal fails last":    {count: 2, code: ext4IOError, first: read, last: journal, want: failed},
		"a write to a dead journal": {count: 1, code: ext4AbortedJournal, first: read, last: read, want: failed},
		"remount-ro": {count: 1, code: ext4IOError, first: read, last: read, options: "errors=remount-ro",
			want: failed},
		"a snapshot":   {count: 1, code: ext4IOError, first: read, last: read, options: "ro norecovery"},
		"damaged data": {count: 1, code: damagedData, first: read, last: read},
		"Linux 6.15":   {count: 1, code: ext4IOError, first: read, last: read, kernel: "6.15.0"},
	} {
		root := fstest.MapFS{
			"proc/fs/ext4/sda1/options": {Data: []byte(test.options)},
			"proc/sys/kernel/osrelease": {Data: []byte(test.kernel)},
			"sys/dev/block/8:1":         {Mode: fs.ModeSymlink, Data: []byte("../../block/sda/sda1")},
		}
		now := time.Now().Unix()
		for file, value := range map[string]any{
			"errors_count":     test.count,
			"first_error_time": now, "first_error_errcode": test.code, "first_error_func": test.first,
			"last_error_time": now, "last_error_errcode": test.code, "last_error_func": test.last,
		} {
			root["sys/fs/ext4/sda1/"+file] = &fstest.MapFile{Data: fmt.Append(nil, value)}
		}
		all := []fileSystem{{device: "8:1", kind: "ext4", points: []string{"/srv"}}}
		addRecords(all, nil, root)
		if got := slices.Collect(maps.Keys(judge(evidence{fileSystems: all}, nil))); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestAddRecords_readsTheErrorLog(t *testing.T) {
	now := time.Unix(time.Now().Unix(), 0)
	first := now.Add(-time.Minute)
	for name, test := range map[string]struct {
		last time.Time
		code int64
		want errorLog
	}{
		"a failed read":   {now, ext4IOError, errorLog{count: 7, first: first, last: now}},
		"damaged data":    {now, 5, errorLog{count: 7}},
		"before the boot": {time.Unix(1, 0), ext4IOError, errorLog{count: 7}},
	} {
		root := fstest.MapFS{
			"proc/sys/kernel/osrelease": {Data: []byte("6.15.0")},
			"sys/dev/block/8:1":         {Mode: fs.ModeSymlink, Data: []byte("../../block/sda/sda1")},
		}
		for file, number := range map[string]int64{"errors_count": 7, "first_error_time": first.Unix(),
			"last_error_time": test.last.Unix(), "last_error_errcode": test.code} {
			root["sys/fs/ext4/sda1/"+file] = &fstest.MapFile{Data: fmt.Appendln(nil, number)}
		}
		all := []fileSystem{{device: "8:1", kind: "ext4"}}
		addRecords(all, nil, root)
		if got := all[0].errorLog; got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}
