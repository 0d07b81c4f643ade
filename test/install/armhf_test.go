//go:build system

package install

import (
	"debug/buildinfo"
	"fmt"
	"os/exec"
	"regexp"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// onARMv6 returns a command that runs a program on the processor of a Raspberry Pi 1 or Zero, emulated by QEMU.
func onARMv6(t *testing.T, path string, args ...string) *exec.Cmd {
	cmd := exec.Command(testaid.Tool(t, "qemu-arm-static"), append([]string{"-cpu", "arm1176", path}, args...)...)
	cmd.Env = program.Environment()
	return cmd
}

// buildARMHF builds the package for 32-bit Raspberry Pi OS, and returns the directory of its unpacked programs.
func buildARMHF(t *testing.T) string {
	t.Helper()
	source := unpackArchive(t, t.TempDir())
	rig.WantText(t, rig.OutputOf(t, makeCommand(source, "package", "PACKAGE_ARCHS=arm")), "exit 0$")
	name := "are-we-alive_" + packageVersion(t) + "-1_armhf.deb"
	rig.WantText(t, rig.Must(t, "ls", source+"/dist"), rig.Exactly(name+"\n"))
	deb := source + "/dist/" + name
	rig.WantText(t, rig.Must(t, "dpkg-deb", "--field", deb, "Architecture"), rig.Exactly("armhf\n"))
	root := t.TempDir()
	rig.Must(t, "dpkg-deb", "--extract", deb, root)
	for _, name := range []string{"awa-agent", "check_awa"} {
		info, err := buildinfo.ReadFile(root + "/usr/bin/" + name)
		testaid.NoError(t, err)
		if !slices.Contains(info.Settings, debug.BuildSetting{Key: "GOARM", Value: "6"}) {
			t.Errorf("%s was built with %v, want GOARM=6", name, info.Settings)
		}
	}
	return root + "/usr/bin"
}

// The programs of the armhf package join a cluster of this machine's, vote in it, edit its list, and keep their data.
func TestARMHF(t *testing.T) {
	testaid.ReleaseOnly(t)
	bin := buildARMHF(t)
	key := program.NewKey(t)
	first := program.NewAgent(t, "n1", "--first", "--key-file", key, "--watch", "1s")
	first.Start()
	joining := []string{"--join", first.Addr(), "--key-file", key, "--watch", "1s"}
	program.NewAgent(t, "n2", joining...).Start()
	pi := program.NewAgent(t, "pi", joining...)
	pi.Change = func(cmd *exec.Cmd) {
		emulated := onARMv6(t, bin+"/awa-agent", cmd.Args[1:]...)
		cmd.Path, cmd.Args = emulated.Path, emulated.Args
	}
	pi.Start()

	// awaitAll waits until the check_awa of each architecture gets a match from the agent of the other.
	awaitAll := func(want string, args ...string) {
		t.Helper()
		testaid.Await(t, 2*time.Minute, func() error {
			emulated := onARMv6(t, bin+"/check_awa", append([]string{"-H", first.Addr(), "-k", key}, args...)...)
			for _, got := range []string{rig.OutputOf(t, emulated), pi.Check(key, args...).Out} {
				if !regexp.MustCompile(want).MatchString(got) {
					return fmt.Errorf("check_awa prints %s, want %s", got, want)
				}
			}
			return nil
		})
	}
	awaitAll("AWA OK - 3 nodes online")
	awaitAll(`"voters":\["n1",("n2","pi"|"pi","n2")\]`, "-o", "json")

	add := onARMv6(t, bin+"/awa-agent", "node", "add", "door", "127.0.0.1", first.Port(), "--tcp",
		"--agent", pi.Addr(), "--key-file", key)
	rig.WantText(t, rig.OutputOf(t, add), "exit 0$")
	awaitAll("AWA OK - 4 nodes online")
	pi.Kill()
	pi.Start()
	awaitAll("4 nodes online")
	events := onARMv6(t, bin+"/awa-agent", "events", "--availability", "--agent", pi.Addr(), "--key-file", key)
	rig.WantText(t, rig.OutputOf(t, events), `door +100`, "exit 0$")
}
