//go:build system

package test

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// envOwnHost tells a test that it has a host of its own.
const envOwnHost = "AWA_TEST_OWN_HOST"

// ownHost runs a test again in a process with a network, a file system and
// processes of its own, so that programs can be configured where a distribution
// has them configured, on the ports they have by default, and none outlives the
// test. It reports whether this is that process; the other one is done then.
//
// The network is lo with 10.0.0.1 to 10.0.0.5. The files are the machine's, except /etc and the directories that were
// handed to ownFolder. The test is parallel to others, and needs root and the programs named.
func ownHost(t *testing.T, programs ...string) bool {
	t.Helper()
	t.Parallel()
	if os.Getenv(envOwnHost) != "" {
		testaid.NoError(t, syscall.Mount("proc", "/proc", "proc", 0, ""))
		must(t, "ip", "link", "set", "lo", "up")
		for i := range 5 {
			must(t, "ip", "addr", "add", fmt.Sprintf("10.0.0.%d/32", i+1), "dev", "lo")
		}
		ownFolder(t, "/etc")
		must(t, "rm", "-rf", "/etc/are-we-alive") // of an installed package
		must(t, "mkdir", "-m", "755", "/etc/are-we-alive")
		return true
	}
	if os.Geteuid() != 0 {
		testaid.Skip(t, "a host of its own takes root: run  sudo make system-test")
	}
	for _, name := range append(programs, "ip") {
		if _, err := exec.LookPath(name); err != nil {
			testaid.Skip(t, err, "; test/install-debian.sh installs it")
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v", "-test.timeout=4m")
	cmd.Env = append(os.Environ(), envOwnHost+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Unshareflags: syscall.CLONE_NEWNS, // this way nothing mounted in there is seen out here
		Cloneflags:   syscall.CLONE_NEWNET | syscall.CLONE_NEWPID,
		Pdeathsig:    syscall.SIGKILL,
	}
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Fatalf("on a host of its own: %v\n%s", err, out)
	}
	return false
}

// ownFolder makes what happens in a directory of the machine happen in a copy,
// which only this host sees.
func ownFolder(t *testing.T, dirs ...string) {
	t.Helper()
	for _, dir := range dirs {
		own := t.TempDir()
		must(t, "cp", "-a", dir+"/.", own)
		if err := syscall.Mount(own, dir, "", syscall.MS_BIND, ""); err != nil {
			t.Fatal("mount ", dir, ": ", err)
		}
	}
}

// must runs a program of the machine and returns its output.
func must(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return string(out)
}

// install copies a file to where its users have it, with a mode.
func install(t *testing.T, from, to, mode string) {
	t.Helper()
	must(t, "install", "-D", "-m", mode, from, to)
}

// outputOf runs a command, and returns what it prints followed by "exit N".
func outputOf(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%sexit %d", out, cmd.ProcessState.ExitCode())
}

// wantText fails the test on a mismatch.
func wantText(t *testing.T, text string, patterns ...string) {
	t.Helper()
	testaid.NoError(t, mismatch(text, patterns...))
}

// startServer starts a program of the machine, and kills it when the test ends, unless stop has done that.
func startServer(t *testing.T, cmd *exec.Cmd) (log *testaid.Log, stop func()) {
	t.Helper()
	log = &testaid.Log{}
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = log, log, time.Second // its children may keep the output open
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, &syscall.SysProcAttr{})
	cmd.SysProcAttr.Setpgid, cmd.SysProcAttr.Pdeathsig = true, syscall.SIGKILL
	testaid.NoError(t, cmd.Start())
	stop = sync.OnceFunc(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		cmd.Wait() // it was killed
	})
	t.Cleanup(func() {
		stop()
		if t.Failed() {
			t.Logf("%s:\n%s", cmd, log)
		}
	})
	return log, stop
}

// asUser returns a command that runs as a user of the machine.
func asUser(t *testing.T, name string, args ...string) *exec.Cmd {
	t.Helper()
	who, err := user.Lookup(name)
	testaid.NoError(t, err)
	uid, _ := strconv.ParseUint(who.Uid, 10, 32)
	gid, _ := strconv.ParseUint(who.Gid, 10, 32)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}
	return cmd
}

// site is a cluster with a key, by name: agents at the default ports, each at an address of its own.
type site map[string]*agent

// newSite starts agents at the first addresses of a network, such as 10.0.0. A node's role is its name without digits.
func newSite(t *testing.T, network, names string, flags ...string) site {
	t.Helper()
	s, key, how := site{}, program.NewKey(t), "--first"
	for i, name := range strings.Fields(names) {
		host := fmt.Sprint(network, ".", i+1)
		a := newAgent(t, name, append(flags, how, "--key-file", key, "--my-host", host, "--listen", host, "--web", host)...)
		s[name], a.key, how = a, key, "--join="+network+".1"
		a.Start()
		a.logged("registered") // one after the other, so that their ids are in this order
		a.does("node set " + name + " --label role=" + strings.TrimRight(name, "0123456789"))
	}
	for _, a := range s {
		a.sees("check_awa", fmt.Sprintf("^AWA OK - %d node", len(s)))
	}
	return s
}

// installPlugin puts check_awa where Debian has the plugins, and the site's check key where the user nagios finds it.
func (s site) installPlugin(t *testing.T) {
	t.Helper()
	ownFolder(t, nagiosPlugins)
	install(t, program.Path("check_awa"), nagiosPlugins+"/check_awa", "755")
	s["web1"].does("key check " + awa.CheckKeyFile)
	must(t, "chown", "nagios:", awa.CheckKeyFile)
}
