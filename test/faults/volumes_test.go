//go:build system && !only

package faults

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// The scripts that break the volume $DIR, which is on the loop device $DEVICE.
const (
	ext4Error   = `echo test >/sys/fs/ext4/${DEVICE##*/}/trigger_fs_error`
	shutDown    = `xfs_io -x -c shutdown "$DIR"`
	loseStorage = `truncate -s 0 "$IMAGE"; losetup -c "$DEVICE"; touch "$DIR/new"; sync -f "$DIR" || true`
	fillSpace   = `for n in 1 2 3; do cat /dev/zero >"$DIR/filler$n" || sync -f "$DIR"; done`
	fillInodes  = `n=0; while touch "$DIR/filler$n"; do n=$((n + 1)); done`
)

// The leader gets a real fault on a volume that only it has. Nobody edits the node list before the alarm.
func TestVolumes(t *testing.T) {
	t.Parallel()
	const data = "/var/lib/db"
	tests := map[string]struct {
		kind, dir, fault string
		want             awa.HealthCode
	}{
		"own disk full":          {"ext4", awa.DataDir, fillSpace, awa.DiskFull},
		"own disk out of inodes": {"ext4", awa.DataDir, fillInodes, awa.DiskFull},
		"own disk read-only":     {"ext4", awa.DataDir, ext4Error, awa.DiskReadOnly},
		"own disk shut down":     {"xfs", awa.DataDir, shutDown, awa.DiskReadOnly},
		"full volume":            {"ext4", data, fillSpace, awa.FileSystemFull},
		"failed ext4":            {"ext4", data, ext4Error, awa.FileSystemFailed},
		"failed XFS":             {"xfs", data, shutDown, awa.FileSystemFailed},
		"failed btrfs":           {"btrfs", data, loseStorage, awa.FileSystemFailed},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			image := newImage(t, test.kind)
			c := newSmallCluster(t, 3)
			chat := newReceiver(c)
			chat.subscribe()
			sick, other := c.n(1), c.n(2)
			sick.log.expected = true
			sick.startInstalled(image, test.dir, "--first")
			for _, a := range c.except(sick) {
				a.start("--join", sick.host.addr)
			}
			c.awaitVoters(3, voterMost)

			sick.onVolume(image, test.dir, test.fault)
			alarm := say.Of(test.want)
			chat.awaitOnly(alarm.Headline(sick.name))
			got := c.ask(other)
			if !got.hasCodeFor(string(test.want), sick.name) || !strings.Contains(got.codes(), test.dir) {
				t.Errorf("check_awa says %v, want %s with %s", got.Health, test.want, test.dir)
			}
			if test.dir == awa.DataDir {
				testaid.Await(t, waitMost, func() error {
					if leader := c.ask(other).Leader; leader == "" || leader == sick.name {
						return fmt.Errorf("the leader is %q", leader)
					}
					return nil
				})
			}
			c.edit(other, "node", "set", other.name, "--label", "edited=meanwhile")
			if test.fault == fillSpace || test.fault == fillInodes {
				sick.onVolume(image, test.dir, `rm "$DIR"/filler*`)
				chat.awaitOnly(alarm.Headline(sick.name), alarm.End(sick.name))
			}
			if name == "failed ext4" { // the next disk is mounted without an umount
				sick.onVolume(image, test.dir, `mount -t tmpfs next "$DIR"`)
				chat.awaitOnly(alarm.Headline(sick.name), alarm.End(sick.name))
			}
			if !sick.process.Alive() {
				t.Error("the agent has ended")
			}
		})
	}
}

// The disk with an agent's data dies while awa.db is not in the page cache, as on a server that is short of memory.
func TestVolumes_ownDiskDies(t *testing.T) {
	t.Parallel()
	// A write past the page cache takes the file out of it, even the pages that the agent has mapped.
	const dropPages = `sync -f "$DIR"; cp "$DIR/awa.db" "$IMAGE.copy"
		dd if="$IMAGE.copy" of="$DIR/awa.db" bs=4k oflag=direct conv=notrunc,fsync; `
	for name, test := range map[string]struct {
		agents      int
		sick        int
		kind, fault string
		isEdited    bool
	}{
		"the only agent":      {1, 1, "ext4", loseStorage, true},
		"the only voter":      {2, 1, "xfs", shutDown, true},
		"the leader":          {3, 1, "xfs", shutDown, false},
		"a voter":             {3, 2, "ext4", loseStorage, false},
		"a voter, in an edit": {3, 2, "xfs", shutDown, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			image := newImage(t, test.kind)
			c := newSmallCluster(t, test.agents)
			chat := newReceiver(c)
			chat.subscribe()
			sick := c.n(test.sick)
			sick.log.expected = true
			for _, a := range c.agents {
				join := "--join=" + c.n(1).host.addr
				if a == c.n(1) {
					join = "--first"
				}
				if a == sick {
					a.startInstalled(image, awa.DataDir, join)
				} else {
					a.start(join)
				}
			}
			c.awaitOK()

			sick.process.Signal(syscall.SIGSTOP) // so that it reads no page back
			sick.onVolume(image, awa.DataDir, dropPages+test.fault)
			sick.process.Signal(syscall.SIGCONT)
			if test.isEdited { // without another voter, the edit fails
				c.monitor.command(program.Path("awa-agent"), "node", "set", sick.name, "--label", "edited=meanwhile",
					"--agent", c.n(1).host.addr, "--key-file", c.clusterKey()).Run()
			}
			chat.awaitTitle(say.Of(awa.DiskReadOnly).Headline(sick.name))
			if !sick.process.Alive() {
				t.Error("the agent has ended")
			}
		})
	}
}

// newImage makes a small file system in a file.
func newImage(t *testing.T, kind string) string {
	t.Helper()
	image := filepath.Join(t.TempDir(), "image")
	switch kind {
	case "ext4":
		must(t, "truncate", "-s", "32M", image)
		must(t, "mkfs.ext4", "-q", "-e", "remount-ro", "-N", "64", image)
	default:
		must(t, "truncate", "-s", "300M", image) // the smallest XFS
		must(t, "mkfs."+kind, "-q", image)
	}
	if out, err := exec.Command("unshare", "-m", "mount", "-o", "loop", image, t.TempDir()).CombinedOutput(); err != nil {
		t.Skipf("this kernel can't mount %s on a loop device: %s", kind, out)
	}
	return image
}

// startInstalled starts an agent with the default data directory, so that it looks at all file systems. It gets a
// /var/lib of its own, with an image mounted at dir, and ignores the volumes of this computer.
func (a *agent) startInstalled(image, dir, join string) {
	a.c.t.Helper()
	const script = `mount -t tmpfs tmpfs /var/lib; mkdir "$DIR"; mount -o loop "$IMAGE" "$DIR"; exec "$@"`
	cmd := a.host.command("sh", "-ec", script, "sh", program.Path("awa-agent"), "run", join, "--my-name", a.name,
		"--my-host", a.at, "--key-file", a.key, "--log-format", "json", "--ignore-mounts", "/,/*,/var/*,/var/log/*")
	cmd.Env = append(cmd.Env, "IMAGE="+image, "DIR="+dir)
	a.startCommand(cmd)
	a.awaitLog(0, `"msg":"listening"`)
	a.host.truth.end(agentDown, a.host)
}

// onVolume runs a script among the mounts of an agent, once it has made sure that dir is the image.
func (a *agent) onVolume(image, dir, script string) {
	a.c.t.Helper()
	const guard = `DEVICE=$(findmnt -no SOURCE --mountpoint "$DIR"); [ "$DEVICE" = "$(losetup -nO NAME -j "$IMAGE")" ]; `
	cmd := exec.Command("nsenter", "-m", "-t", fmt.Sprint(a.process.PID()), "sh", "-ec", guard+script)
	cmd.Env = append(os.Environ(), "IMAGE="+image, "DIR="+dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		a.c.t.Fatalf("%s: %v: %s", script, err, out)
	}
}
