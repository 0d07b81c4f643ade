//go:build system

package packages

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// bootMost is how long a machine may take to boot or shut down.
const bootMost = time.Minute

// hosts names the servers, in place of DNS.
const hosts = "127.0.0.1 localhost\n127.0.0.11 web1\n127.0.0.12 web2\n127.0.0.13 web3\n"

// starts counts machine starts, to give each machine a unique name.
var starts atomic.Int64

// machine is a Debian system booted in a container with no network to the outside.
type machine struct {
	t    *testing.T
	name string
	dir  string // its files, as seen from outside

	network string    // the id of a process whose network it shares, or ""
	flags   []string  // extra systemd-nspawn flags for the next start
	cmd     *exec.Cmd // systemd-nspawn
	ended   chan struct{}
	init    string // the process id of its systemd
	screen  bytes.Buffer
}

// boot starts a minimal Debian, see bootTree.
func boot(t *testing.T, name string, beside *machine) *machine {
	t.Helper()
	return bootTree(t, name, copyTree(t, name), beside)
}

// bootTree boots a machine from a directory and waits until it is up. The machine is removed when
// the test ends, and shut down if the test process dies. It shares the network of beside, unless
// that is nil.
func bootTree(t *testing.T, name, dir string, beside *machine) *machine {
	t.Helper()
	m := &machine{t: t, name: name, dir: dir}
	if beside != nil {
		m.network = beside.init
	}
	m.write("/etc/hostname", name+"\n")
	m.write("/etc/hosts", hosts)
	m.start()
	return m
}

// start turns the machine on, and waits until it is up.
func (m *machine) start() {
	m.t.Helper()
	name, t := m.name, m.t
	network := "--private-network"
	if m.network != "" {
		network = "--network-namespace-path=/proc/" + m.network + "/ns/net"
	}
	m.ended = make(chan struct{})
	ended := m.ended
	into := ""
	id := fmt.Sprint(name, "-", starts.Add(1))
	for _, cgroup := range ownCgroups(t, id) {
		into += "echo $$ >" + cgroup + "/cgroup.procs && "
	}
	// Without --suppress-sync, an agent waits seconds for the disk while other tests install or copy their systems. The
	// page cache outlives a machine, so it loses nothing.
	m.cmd = exec.Command("sh", "-c", into+`exec "$@"`, "sh", "systemd-nspawn", "--quiet", "--boot", "--register=no",
		"--keep-unit", "--suppress-sync=yes", network,
		"--kill-signal=SIGRTMIN+4", "--console=pipe", "--machine=awa-"+id, "--directory="+m.dir)
	m.cmd.Args = append(m.cmd.Args, m.flags...)
	m.cmd.Stdout, m.cmd.Stderr = &m.screen, &m.screen
	// On SIGTERM, systemd-nspawn shuts the machine down. SIGKILL would leave it running.
	m.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	testaid.NoError(t, m.cmd.Start())
	cmd := m.cmd
	go func() {
		cmd.Wait() // its output is in screen
		close(ended)
	}()
	t.Cleanup(m.stop)
	testaid.Await(t, bootMost, m.checkBooted)
}

// reboot reboots the machine. systemd-nspawn doesn't run as a service here (--keep-unit), so it
// exits and must be started again.
func (m *machine) reboot() {
	m.t.Helper()
	m.run("systemctl", "reboot") // may be killed before it returns
	m.awaitDown()
	m.start()
}

// cutPower kills all processes of the machine at once.
func (m *machine) cutPower() {
	m.t.Helper()
	init, err := strconv.Atoi(m.init)
	testaid.NoError(m.t, err)
	testaid.NoError(m.t, syscall.Kill(init, syscall.SIGKILL))
	m.awaitDown()
}

func (m *machine) awaitDown() {
	m.t.Helper()
	select {
	case <-m.ended:
	case <-time.After(bootMost):
		m.t.Fatal("the machine does not go down")
	}
}

// checkBooted returns an error unless the machine has finished booting.
func (m *machine) checkBooted() error {
	select {
	case <-m.ended:
		m.t.Fatalf("the machine has ended:\n%s", &m.screen)
	default:
	}
	pid := strconv.Itoa(m.cmd.Process.Pid)
	children, err := os.ReadFile("/proc/" + pid + "/task/" + pid + "/children")
	if err != nil || len(strings.Fields(string(children))) == 0 {
		return fmt.Errorf("it has not begun to boot (%v)", err)
	}
	m.init = strings.Fields(string(children))[0]
	if r := m.run("systemctl", "is-system-running"); r.out != "running\n" {
		return errors.New("it is " + r.out + r.errors)
	}
	return nil
}

// stop turns the machine off, and kills it when it takes too long.
func (m *machine) stop() {
	select {
	case <-m.ended: // a test has turned it off
		return
	default:
	}
	if m.t.Failed() {
		m.t.Logf("the journal of %s:\n%s", m.name, m.run("journalctl", "--no-pager", "-n", "100", "-u", "awa-agent").out)
	}
	m.cmd.Process.Signal(syscall.SIGTERM) // fails when it has ended
	select {
	case <-m.ended:
		return
	case <-time.After(bootMost):
		m.t.Error("the machine does not turn off, killing it")
	}
	if init, err := strconv.Atoi(m.init); err == nil {
		syscall.Kill(init, syscall.SIGKILL) // kills everything in the container
	}
	m.cmd.Process.Kill()
	<-m.ended
}

// result is the outcome of a command.
type result struct {
	code        int
	out, errors string
}

// all returns stdout followed by stderr.
func (r result) all() string { return r.out + r.errors }

// run runs a command on the machine, as root.
func (m *machine) run(args ...string) result {
	m.t.Helper()
	cmd := exec.Command("nsenter", append([]string{"--target", m.init, "--all", "--wdns=/root",
		"env", "-i", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LC_ALL=C.UTF-8",
		"DEBIAN_FRONTEND=noninteractive"}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		m.t.Fatal(err)
	}
	return result{cmd.ProcessState.ExitCode(), out.String(), errs.String()}
}

// must runs a command on the machine that must succeed, and returns its stdout.
func (m *machine) must(args ...string) string {
	m.t.Helper()
	r := m.run(args...)
	if r.code != 0 {
		m.t.Fatalf("%v on %s: exit code %d\n%s", args, m.name, r.code, r.all())
	}
	return r.out
}

// sh runs a shell command line on the machine.
func (m *machine) sh(line string) string { m.t.Helper(); return m.must("sh", "-c", line) }

// path returns the outside path of a file on the machine.
func (m *machine) path(name string) string { return filepath.Join(m.dir, name) }

func (m *machine) write(name, text string) {
	m.t.Helper()
	testaid.NoError(m.t, os.MkdirAll(filepath.Dir(m.path(name)), 0o755))
	testaid.NoError(m.t, os.WriteFile(m.path(name), []byte(text), 0o644))
}

// copyIn copies a file from outside to /root, and returns its name there.
func (m *machine) copyIn(path string) string {
	m.t.Helper()
	name := "/root/" + filepath.Base(path)
	must(m.t, "cp", path, m.path(name))
	return name
}

// install installs a package file from outside with apt.
func (m *machine) install(path string) string {
	m.t.Helper()
	name := m.copyIn(path)
	defer os.Remove(m.path(name))
	return m.sh("apt-get -o APT::Sandbox::User=root install -y --reinstall " + name + " 2>&1")
}

// programs lists the executables of all running processes. readlink fails for those that have just exited.
func (m *machine) programs() string {
	m.t.Helper()
	return m.run("sh", "-c", "readlink /proc/[0-9]*/exe").out
}

// property returns a systemd property of the service.
func (m *machine) property(name string) string {
	m.t.Helper()
	return strings.TrimSpace(m.must("systemctl", "show", "--value", "-p", name, "awa-agent"))
}

// status is systemctl status with the newest lines of the journal.
func (m *machine) status() string {
	m.t.Helper()
	m.must("journalctl", "--sync")
	return m.run("systemctl", "status", "--no-pager", "--full", "awa-agent").all()
}

// journal returns the service's whole journal.
func (m *machine) journal() string {
	m.t.Helper()
	m.must("journalctl", "--sync")
	return m.must("journalctl", "--no-pager", "-u", "awa-agent", "-o", "cat")
}

// awaitStatus waits until systemctl status shows the wanted status line.
func (m *machine) awaitStatus(want string) {
	m.t.Helper()
	testaid.Await(m.t, bootMost, func() error {
		if text := m.property("StatusText"); text != want {
			return fmt.Errorf("the service says %q, want %q", text, want)
		}
		return nil
	})
}

// awaitOK waits until check_awa reports OK for the given number of nodes.
func (m *machine) awaitOK(nodes int) {
	m.t.Helper()
	want := fmt.Sprintf("AWA OK - %d node", nodes)
	testaid.Await(m.t, bootMost, func() error {
		if r := m.run("check_awa"); r.code != 0 || !strings.HasPrefix(r.out, want) {
			return fmt.Errorf("check_awa on %s says, with exit code %d: %s", m.name, r.code, r.all())
		}
		return nil
	})
}

// awaitRestart waits until the service has a new main process, and returns its pid.
func (m *machine) awaitRestart(before string) string {
	m.t.Helper()
	var pid string
	testaid.Await(m.t, bootMost, func() error {
		pid = m.property("MainPID")
		if state := m.property("ActiveState"); pid == before || pid == "0" || state != "active" {
			return fmt.Errorf("the service is %s with the main process %s:\n%s", state, pid, m.status())
		}
		return nil
	})
	return pid
}
