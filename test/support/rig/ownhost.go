package rig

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

	"are-we-alive/agent/list/consensus"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// envOwnHost tells a test that it has a host of its own.
const envOwnHost = testaid.EnvChild

// OwnHost reruns the test in new network, mount and PID namespaces. There, programs can use their default paths and
// ports, and none outlives the test. It returns true in the child. In the parent it returns false after the child
// finishes.
//
// The network is lo with 10.0.0.1 to 10.0.0.5. The files are the machine's, except /etc and the directories passed to
// OwnFolder. The test runs in parallel, and needs root and the named programs.
func OwnHost(t *testing.T, programs ...string) bool {
	t.Helper()
	return OwnHostAfter(t, func() {}, programs...)
}

// OwnHostAfter is like OwnHost, but first calls prepare in the parent, which has the machine's network.
func OwnHostAfter(t *testing.T, prepare func(), programs ...string) bool {
	t.Helper()
	t.Parallel()
	if os.Getenv(envOwnHost) != "" {
		testaid.NoError(t, syscall.Mount("proc", "/proc", "proc", 0, ""))
		Must(t, "ip", "link", "set", "lo", "up")
		for i := range 5 {
			Must(t, "ip", "addr", "add", fmt.Sprintf("10.0.0.%d/32", i+1), "dev", "lo")
		}
		OwnFolder(t, "/etc")
		Must(t, "rm", "-rf", "/etc/are-we-alive") // of an installed package
		Must(t, "mkdir", "-m", "755", "/etc/are-we-alive")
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
	prepare()
	ctx, cancel := context.WithTimeout(t.Context(), 11*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v", "-test.timeout=10m")
	cmd.Env = append(os.Environ(), envOwnHost+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Unshareflags: syscall.CLONE_NEWNS, // keeps the child's mounts private
		Cloneflags:   syscall.CLONE_NEWNET | syscall.CLONE_NEWPID,
		Pdeathsig:    syscall.SIGKILL,
	}
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Fatalf("on a host of its own: %v\n%s", err, out)
	}
	if testaid.Release() { // its tests log figures
		t.Logf("on a host of its own:\n%s", out)
	}
	return false
}

// OwnFolder replaces directories with copies that only this host sees.
func OwnFolder(t *testing.T, dirs ...string) {
	t.Helper()
	for _, dir := range dirs {
		own := t.TempDir()
		Must(t, "cp", "-a", dir+"/.", own)
		if err := syscall.Mount(own, dir, "", syscall.MS_BIND, ""); err != nil {
			t.Fatal("mount ", dir, ": ", err)
		}
	}
}

// Must runs a system program, which must succeed, and returns its output.
func Must(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v, want success\n%s", name, strings.Join(args, " "), err, out)
	}
	return string(out)
}

// Install copies a file to its installed location, with the given mode.
func Install(t *testing.T, from, to, mode string) {
	t.Helper()
	Must(t, "install", "-D", "-m", mode, from, to)
}

// OutputOf runs a command, and returns what it prints followed by "exit N".
func OutputOf(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%sexit %d", out, cmd.ProcessState.ExitCode())
}

// WantText fails the test unless text matches the patterns.
func WantText(t *testing.T, text string, patterns ...string) {
	t.Helper()
	testaid.NoError(t, Mismatch(text, patterns...))
}

// StartServer starts a system program. It is killed by stop, or when the test ends.
func StartServer(t *testing.T, cmd *exec.Cmd) (log *testaid.Log, stop func()) {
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

// AsUser returns a command that runs as a system user.
func AsUser(t *testing.T, name string, args ...string) *exec.Cmd {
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

// Site is a cluster with a key, indexed by name. Each agent has its own address and uses the default ports.
type Site map[string]*Agent

// NewSite starts agents at the first addresses of a network, such as 10.0.0. A node's role is its name without digits.
func NewSite(t *testing.T, network, names string, flags ...string) Site {
	t.Helper()
	s, key, how := Site{}, program.NewKey(t), "--first"
	for i, name := range strings.Fields(names) {
		host := fmt.Sprint(network, ".", i+1)
		a := NewAgent(t, name, append(flags, how, "--key-file", key, "--my-host", host, "--listen", host, "--web", host)...)
		s[name], a.Key, how = a, key, "--join="+network+".1"
		a.Start()
		a.AwaitLogLine("registered") // one at a time, so that the ids follow this order
		a.MustRun("node set " + name + " --label role=" + strings.TrimRight(name, "0123456789"))
	}
	for _, a := range s {
		a.AwaitOutput("check_awa", fmt.Sprintf("^AWA OK - %d node", len(s)))
		// Notifications date an outage only if a background check saw the node online. The metrics show the last one.
		for name := range s {
			AwaitText(t, func() string { return ReadPage(a.Web() + "/metrics") }, `awa_node_online\{.*node="`+name+`"\} 1`)
		}
		// Voters are added one at a time. A death between the second and the third would make the list read-only.
		a.AwaitOutput("check_awa -v", fmt.Sprintf(`leader \S+ · %d voter`, consensus.TargetVoters(len(s))))
	}
	return s
}
