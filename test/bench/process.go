package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/awa"
)

// agentProcess is an awa-agent that runs as users run it.
type agentProcess struct {
	version version
	keys    *keys // nil for none
	cmd     *exec.Cmd
	addr    string
	log     *os.File
}

// startAgent starts today's agent in the directory of the part.
func startAgent(ctx context.Context, b *bench, name string, k *keys, args ...string) (*agentProcess, error) {
	v, err := b.current()
	if err != nil {
		return nil, err
	}
	return v.start(ctx, b.dir, name, k, args...)
}

// start starts an agent as a user would, and waits until it listens. Its data directory is dir/name.
func (v version) start(ctx context.Context, dir, name string, k *keys, args ...string) (*agentProcess, error) {
	return v.startIn(ctx, nil, dir, name, k, args...)
}

// startIn is like start, with a command that executes the agent, such as that of host.wrapper.
func (v version) startIn(ctx context.Context, wrapper []string, dir, name string, k *keys,
	args ...string) (*agentProcess, error) {
	log, err := os.Create(filepath.Join(dir, name+".log"))
	if err != nil {
		return nil, err
	}
	defaults := []string{"run", "--my-name", name, "--my-host", "127.0.0.1", "--listen", "127.0.0.1:0",
		"--data-dir", filepath.Join(dir, name), "--key-file", k.file(), "--log-format", "json"}
	command := slices.Concat(wrapper, []string{v.agent()}, defaults, args)
	a := &agentProcess{version: v, keys: k, log: log, cmd: exec.Command(command[0], command[1:]...)}
	a.cmd.Stderr = log
	a.cmd.Dir = dir // where no configuration file is
	a.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if err := a.cmd.Start(); err != nil {
		return nil, errors.Join(err, log.Close())
	}
	err = waitUntil(ctx, time.Minute, "agent "+name, func() bool { // the others may take all processors
		a.addr = loggedAddr(log.Name())
		return a.addr != ""
	})
	if err != nil {
		said, _ := os.ReadFile(log.Name())
		return nil, errors.Join(err, a.stop(), errors.New(string(said)))
	}
	return a, nil
}

// loggedAddr returns an agent's address from its log, or "" if it isn't listening yet.
func loggedAddr(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		var line struct{ Msg, Addr string }
		if json.Unmarshal(lines.Bytes(), &line) == nil && line.Msg == "listening" {
			return line.Addr
		}
	}
	return ""
}

func (a *agentProcess) pid() int { return a.cmd.Process.Pid }

func (a *agentProcess) stop() error {
	defer a.log.Close()
	a.cmd.Process.Signal(syscall.SIGTERM) // an error means that it has ended
	return a.cmd.Wait()
}

// command runs a command of the agent's own version against it.
func (a *agentProcess) command(ctx context.Context, stdin io.Reader, args ...string) (cost, error) {
	return a.version.command(ctx, stdin, append(args, "--agent", a.addr, "--key-file", a.keys.file())...)
}

// cpuDuring returns the agent's processor time while work runs.
func (a *agentProcess) cpuDuring(work func() error) (time.Duration, error) {
	before, err := threadsTime(a.pid())
	if err != nil {
		return 0, err
	}
	if err := work(); err != nil {
		return 0, err
	}
	after, err := threadsTime(a.pid())
	return after - before, err
}

// helper is a process of another program than ours.
type helper struct{ cmd *exec.Cmd }

func startHelper(program string, args ...string) (helper, error) {
	cmd := exec.Command(program, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return helper{}, fmt.Errorf("%w: run test/install-debian.sh first", err)
	}
	return helper{cmd}, nil
}

func (h helper) pid() int { return h.cmd.Process.Pid }

func (h helper) stop() {
	h.cmd.Process.Kill() // an error means that it has ended
	h.cmd.Wait()         // reports the signal
}

// unusedPort returns a port on which nothing listens.
func unusedPort() (awa.Port, error) {
	ln, err := listenOnLoopback()
	if err != nil {
		return 0, err
	}
	defer ln.Close()
	return portOf(ln), nil
}

func portOf(ln net.Listener) awa.Port { return awa.Port(ln.Addr().(*net.TCPAddr).Port) }

// cpuOf returns the share of one core that each agent uses, in percent.
func cpuOf(ctx context.Context, all []*agentProcess, d time.Duration) ([]float64, error) {
	read := func() (used []time.Duration, err error) {
		for _, a := range all {
			t, err := cpuTime(a.pid())
			if err != nil {
				return nil, err
			}
			used = append(used, t)
		}
		return used, nil
	}
	before, err := read()
	if err != nil {
		return nil, err
	}
	begin := time.Now()
	if err := sleep(ctx, d); err != nil {
		return nil, err
	}
	after, err := read()
	if err != nil {
		return nil, err
	}
	shares := make([]float64, len(all))
	for i := range all {
		shares[i] = 100 * float64(after[i]-before[i]) / float64(time.Since(begin))
	}
	return shares, nil
}

// tick is the time unit of proc_pid_stat(5). USER_HZ is 100 on all of Go's architectures.
const tick = 10 * time.Millisecond

// cpuTime returns a process's user and system time so far.
func cpuTime(pid int) (time.Duration, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	fields := strings.Fields(string(b[strings.LastIndexByte(string(b), ')')+1:])) // from the third on
	if len(fields) < 13 {
		return 0, fmt.Errorf("/proc/%d/stat has only %d fields", pid, len(fields))
	}
	user, err1 := strconv.ParseInt(fields[11], 10, 64)
	system, err2 := strconv.ParseInt(fields[12], 10, 64)
	return time.Duration(user+system) * tick, errors.Join(err1, err2)
}

// rss is the resident memory of a process, in MB of 10⁶ bytes.
func rss(pid int) (float64, error) { return memoryNow(pid, "VmRSS:") }

// peak returns a process's peak resident memory, in MB.
func peak(pid int) (float64, error) { return memoryNow(pid, "VmHWM:") }

// memoryNow returns a figure of proc_pid_status(5), in MB.
func memoryNow(pid int, figure string) (float64, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(line, figure); ok {
			kib, err := strconv.ParseFloat(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 64)
			return kib * 1024 / 1e6, err
		}
	}
	return 0, fmt.Errorf("/proc/%d/status has no %s", pid, figure)
}
