//go:build system && !only

package faults

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/debian"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// Before Linux 6.15, the mount table doesn't show that an ext4 has given up, so TestVolumes proves too little on a newer
// kernel. Here an agent without root runs on Debian's kernel, and all volumes have the default options.
func TestDebianKernel_deadDisks(t *testing.T) {
	testaid.ReleaseOnly(t)
	t.Parallel()
	g := bootGuest(t, "ext4", "xfs", "btrfs", "ext4", "xfs")
	t.Log("Linux", g.run("uname -r"))
	g.run(`mkdir -m 700 /srv/closed && n=0 && for dir in ext4 xfs btrfs pulled closed/xfs; do ` +
		`mkdir /srv/$dir && mount /dev/$(ls $(disk $n)/block) /srv/$dir && n=$((n + 1)); done && [ $n = 5 ]`)
	g.run(`su agent -c 'awa-agent key new $AWA_KEY_FILE' && ` +
		`{ su agent -c 'awa-agent run --first --my-name db1 --my-host 127.0.0.1' >/agent.log 2>&1 & }`)
	g.awaitFailed()
	if out := g.run("awa-agent doctor | cat"); !strings.Contains(out, "/srv/closed/xfs") || strings.Contains(out, "/srv/xfs") {
		t.Errorf("doctor must name only the XFS below /srv/closed:\n%s", out)
	}

	// XFS gives up only at a failed write. Without the cache of an earlier one, touch would already fail to read.
	g.run("touch /srv/ext4/old /srv/xfs/old /srv/btrfs/old && sync")
	g.run(`for n in 0 1 2; do echo offline >$(disk $n)/state; done`)
	g.run(`for dir in ext4 xfs btrfs; do while touch /srv/$dir/$RANDOM; do sync; done; done`)
	g.awaitFailed("/srv/ext4", "/srv/xfs", "/srv/btrfs")

	// The healthy disk goes last, so a message that names it was made after the dead ones had vanished.
	g.run(`for n in 0 1 2 3; do echo 1 >$(disk $n)/delete; done`)
	g.awaitFailed("/srv/ext4", "/srv/xfs", "/srv/btrfs", "/srv/pulled")

	g.run("umount /srv/ext4 /srv/xfs /srv/btrfs /srv/pulled")
	g.awaitFailed()
}

// guestInit is the guest's first process. It runs each line from the console, and then prints the exit code.
const guestInit = `#!/bin/busybox sh
/bin/busybox --install -s /bin
mount -t proc proc /proc; mount -t sysfs sysfs /sys; mount -t devtmpfs dev /dev
ip link set lo up; stty -echo -onlcr
for module in /modules/*; do insmod $module; done
echo agent:x:100:100::/:/bin/sh >/etc/passwd; echo '{}' >/etc/empty.json; chown 100 /var/lib/are-we-alive
export PATH=/bin AWA_CONFIG=/etc/empty.json AWA_KEY_FILE=/var/lib/are-we-alive/key AWA_DATA_DIR=/var/lib/are-we-alive
disk() { echo /sys/bus/scsi/devices/0:0:$1:0; }
echo "exit code 0"
while read -r line; do eval "$line" </dev/null; printf '\nexit code %d\n' $?; done
`

// makeInitrd is a script that packs the directory $1, the kernel modules of the tree $2 and other programs into $1.cpio.
const makeInitrd = `cd "$1"; tree=$2; shift 2
mkdir -p bin dev etc modules proc srv sys var/lib/are-we-alive
cp "$@" $(find "$tree" -type f -path '*/bin/busybox') bin
n=10
for module in $(modprobe -d "$tree" -S $(ls "$tree/lib/modules") -a -D virtio_pci virtio_scsi sd_mod ext4 xfs btrfs |
	awk '$1 == "insmod" && !seen[$2]++ { print $2 }'); do
	xzcat -f "$module" >modules/$((n += 1)).ko
done
chmod -R a+rX .
find . | cpio --quiet -o -H newc -R 0:0 >"$PWD.cpio"`

// guest is a server with Debian's kernel in QEMU. It has no network.
type guest struct {
	t        *testing.T
	keyboard io.Writer
	console  *os.File
	lines    *bufio.Scanner // of the console
}

// bootGuest boots a guest with one disk for each kind of file system. In its shell, `disk N` prints a disk's directory.
func bootGuest(t *testing.T, kinds ...string) *guest {
	t.Helper()
	if _, err := exec.LookPath("qemu-system-x86_64"); err != nil || runtime.GOARCH != "amd64" {
		testaid.Skip(t, "it needs amd64 and QEMU: test/install-debian.sh cpio kmod qemu-system-x86 xz-utils")
	}
	tree, kernel := debianKernel(t)
	root := filepath.Join(t.TempDir(), "root")
	testaid.NoError(t, os.Mkdir(root, 0o755))
	testaid.NoError(t, os.WriteFile(filepath.Join(root, "init"), []byte(guestInit), 0o755))
	must(t, "sh", "-ec", makeInitrd, "sh", root, tree, program.Path("awa-agent"), program.Path("check_awa"))

	cmd := exec.Command("qemu-system-x86_64", "-m", "512", "-nodefaults", "-display", "none", "-serial", "stdio",
		"-no-reboot", "-kernel", kernel, "-initrd", root+".cpio", "-device", "virtio-scsi-pci",
		"-append", "console=ttyS0 loglevel=0 panic=-1 mitigations=off cryptomgr.notests scsi_mod.scan=sync")
	for i, kind := range kinds {
		image := fmt.Sprint(root, i)
		must(t, "truncate", "-s", "300M", image) // the smallest XFS
		must(t, "mkfs."+kind, "-q", image)
		cmd.Args = append(cmd.Args, "-drive", fmt.Sprintf("if=none,id=disk%d,format=raw,file=%s", i, image),
			"-device", fmt.Sprintf("scsi-hd,drive=disk%d,scsi-id=%[1]d", i))
	}
	keyboard, err := cmd.StdinPipe()
	testaid.NoError(t, err)
	console, output, err := os.Pipe()
	testaid.NoError(t, err)
	defer output.Close()
	cmd.Stdout, cmd.Stderr = output, output
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	testaid.NoError(t, cmd.Start())
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
		console.Close()
	})
	g := &guest{t: t, keyboard: keyboard, console: console, lines: bufio.NewScanner(console)}
	g.result("the boot")
	g.run(fmt.Sprintf("until [ $(ls /dev/sd? | wc -l) = %d ]; do sleep 1; done", len(kinds)))
	return g
}

// debianKernel returns a directory with Debian's current kernel and BusyBox, and the kernel's file. It only unpacks them,
// because an installed kernel would change how this machine boots.
func debianKernel(t *testing.T) (tree, kernel string) {
	t.Helper()
	const unpack = `mkdir "$1"; cd "$1"; apt-get -qq download busybox-static "$2"
		for deb in *.deb; do dpkg -x "$deb" .; rm "$deb"; done
		[ -e lib ] || ln -s usr/lib lib
		depmod -b . $(ls lib/modules)`
	depends := must(t, "apt-cache", "depends", "linux-image-cloud-amd64")
	name := regexp.MustCompile(`linux-image-\d\S+`).FindString(depends)
	if name == "" {
		t.Fatalf("apt names no kernel:\n%s", depends)
	}
	cache, err := debian.Cache()
	testaid.NoError(t, err)
	tree, err = cache.Install(name+unpack, func(tree string) error {
		must(t, "sh", "-ec", unpack, "sh", tree, name)
		return nil
	})
	testaid.NoError(t, err)
	return tree, filepath.Join(tree, "boot", strings.Replace(name, "linux-image", "vmlinuz", 1))
}

// run runs one line in the guest's shell, and returns its output. It must succeed.
func (g *guest) run(line string) string {
	g.t.Helper()
	_, err := fmt.Fprintln(g.keyboard, line)
	testaid.NoError(g.t, err)
	return g.result(line)
}

// result returns the console's output up to the next exit code, which must be 0.
func (g *guest) result(what string) (out string) {
	g.t.Helper()
	g.console.SetReadDeadline(time.Now().Add(testaid.Stretch(2 * time.Minute)))
	for g.lines.Scan() {
		if g.lines.Text() == "exit code 0" {
			return strings.TrimSpace(out)
		}
		out += g.lines.Text() + "\n"
		if strings.HasPrefix(g.lines.Text(), "exit code ") {
			break
		}
	}
	g.t.Fatalf("%s failed (console error: %v):\n%s", what, g.lines.Err(), out)
	return ""
}

// awaitFailed waits until check_awa is CRITICAL and names exactly these volumes. Without any, it waits for OK.
func (g *guest) awaitFailed(want ...string) {
	g.t.Helper()
	slices.Sort(want)
	testaid.Await(g.t, time.Minute, func() error {
		out := g.run("sleep 2; check_awa -H 127.0.0.1 -t 20 -o table | cat")
		named := slices.Compact(slices.Sorted(slices.Values(regexp.MustCompile(`/srv/\w+`).FindAllString(out, -1))))
		isRight := strings.HasPrefix(out, "AWA OK")
		if len(want) > 0 {
			isRight = strings.HasPrefix(out, "AWA CRITICAL") && strings.Contains(out, string(awa.FileSystemFailed))
		}
		if !isRight || !slices.Equal(named, want) {
			return fmt.Errorf("want the failed volumes %q, but check_awa says:\n%s\n%s", want, out, g.run("tail /agent.log"))
		}
		g.t.Log(out)
		return nil
	})
}
