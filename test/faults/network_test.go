//go:build system

package faults

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// prefix starts the name of every namespace, so that the next run can find the leftovers of a
// killed one.
const prefix = "awa-faults-"

// lockFile is shared by the runs on a machine.
const lockFile = "/run/awa-faults.lock"

// The hosts use a documentation network (RFC 5737), which exists only inside the namespaces.
const (
	subnet   = "198.51.100."
	dnsAddr  = subnet + "53" // a name server on the bridge
	confDir  = "/etc/netns"  // what `ip netns exec` mounts over /etc
	netnsDir = "/run/netns"
)

// network is a group of hosts on a bridge, which has its own namespace. Networks are isolated from
// each other and use the same addresses.
type network struct {
	t      *testing.T
	prefix string // of its namespaces
	bridge *host
	truth  *truth
}

// networks counts the networks created in this run.
var networks atomic.Int64

// host is a network namespace. Its only way out is eth0, to the bridge.
type host struct {
	t    *testing.T
	name string
	ns   string // its namespace
	addr string
	off  bool // it has lost power

	bridge *host  // of its network
	truth  *truth // of its network
}

// newNetwork creates a bridge. When the test ends, its hosts must have no processes left, and are
// removed.
func newNetwork(t *testing.T) *network {
	t.Helper()
	if os.Geteuid() != 0 {
		testaid.Skip(t, "network namespaces take root: run  sudo make fault-test")
	}
	n := &network{t: t, prefix: fmt.Sprintf("%s%d-%d-", prefix, os.Getpid(), networks.Add(1)), truth: &truth{}}
	n.bridge = n.newHost("bridge", dnsAddr)
	t.Cleanup(func() {
		if err := remove(n.prefix); err != nil {
			t.Error(err)
		}
	})
	n.bridge.add()
	// Give the bridge a fixed MAC address. Otherwise it takes the lowest of its hosts', which can
	// change when a host is added. Hosts that cached the old one then can't reach the name server for
	// 30 s.
	n.bridge.ip("link", "add", "br0", "address", "02:00:00:00:00:35", "type", "bridge",
		"forward_delay", "0", "mcast_snooping", "0")
	n.bridge.ip("addr", "add", dnsAddr+"/24", "dev", "br0")
	n.bridge.ip("link", "set", "br0", "up")
	return n
}

// lock marks this run as active until the file is closed. If no other run is active, it first removes leftovers.
func lock() (*os.File, error) {
	f, err := os.OpenFile(lockFile, os.O_CREATE|os.O_RDWR|syscall.O_CLOEXEC, 0o600)
	if err != nil {
		return nil, err
	}
	if syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil {
		err = removeLeftovers()
	}
	return f, errors.Join(err, syscall.Flock(int(f.Fd()), syscall.LOCK_SH))
}

func (n *network) newHost(name, addr string) *host {
	return &host{t: n.t, name: name, ns: n.prefix + name, addr: addr, bridge: n.bridge, truth: n.truth}
}

// addHost adds a host whose address ends in the number given.
func (n *network) addHost(name string, number int) *host {
	n.t.Helper()
	h := n.newHost(name, subnet+strconv.Itoa(number))
	h.add()
	h.ip("link", "add", "eth0", "type", "veth", "peer", "name", name, "netns", n.bridge.ns)
	h.ip("addr", "add", h.addr+"/24", "dev", "eth0")
	h.ip("link", "set", "eth0", "up")
	n.bridge.ip("link", "set", name, "master", "br0", "up")
	return h
}

// add makes the namespace. Names are resolved by the server on the bridge.
func (h *host) add() {
	h.t.Helper()
	conf := filepath.Join(confDir, h.ns)
	err := errors.Join(
		os.MkdirAll(conf, 0o755),
		os.WriteFile(filepath.Join(conf, "resolv.conf"), nameservers(dnsAddr), 0o644),
		os.WriteFile(filepath.Join(conf, "hosts"), []byte("127.0.0.1 localhost\n"), 0o644),
	)
	testaid.NoError(h.t, err)
	must(h.t, "ip", "netns", "add", h.ns)
	h.ip("link", "set", "lo", "up")
}

// nameservers is a resolv.conf that names these.
func nameservers(addrs ...string) []byte {
	return []byte("nameserver " + strings.Join(addrs, "\nnameserver ") + "\n")
}

// resolveBy sets the name servers, in order, for programs that start on the host later.
func (h *host) resolveBy(addrs ...string) {
	h.t.Helper()
	path := filepath.Join(confDir, h.ns, "resolv.conf")
	testaid.NoError(h.t, os.WriteFile(path, nameservers(addrs...), 0o644))
}

// ip runs `ip` on the host.
func (h *host) ip(args ...string) {
	h.t.Helper()
	must(h.t, "ip", append([]string{"-n", h.ns}, args...)...)
}

// iptables runs `iptables` on the host.
func (h *host) iptables(args ...string) string {
	h.t.Helper()
	return must(h.t, "ip", append([]string{"netns", "exec", h.ns, "iptables", "-w"}, args...)...)
}

// command prepares a program to run on the host. It is killed when the test process dies.
func (h *host) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command("ip", append([]string{"netns", "exec", h.ns, name}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Env = program.Environment()
	return cmd
}

// inside calls f on a thread in the host's namespace, so the sockets that f opens belong to the
// host. f must not start processes or goroutines that open sockets.
func (h *host) inside(f func() error) {
	h.t.Helper()
	done := make(chan error)
	go func() { done <- inNamespace(filepath.Join(netnsDir, h.ns), f) }()
	if err := <-done; err != nil {
		h.t.Fatalf("on host %s: %v", h.name, err)
	}
}

// dial opens a connection from the host to an IP address, as net.Dialer.DialContext does.
func (h *host) dial(_ context.Context, network, addr string) (conn net.Conn, err error) {
	done := make(chan error)
	go func() {
		done <- inNamespace(filepath.Join(netnsDir, h.ns), func() (err error) {
			conn, err = net.DialTimeout(network, addr, time.Second)
			return err
		})
	}()
	return conn, <-done
}

// inNamespace calls f in another network namespace. If the thread can't switch back, it exits with its
// goroutine.
func inNamespace(netns string, f func() error) error {
	runtime.LockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer home.Close()
	there, err := os.Open(netns)
	if err != nil {
		return err
	}
	defer there.Close()
	if err := unix.Setns(int(there.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	err = f()
	if back := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); back != nil {
		return errors.Join(err, back)
	}
	runtime.UnlockOSThread()
	return err
}

// cutOff drops all packets from and to the host.
func (h *host) cutOff() {
	h.truth.begin(linkCut, h, nil)
	h.iptables("-A", "INPUT", "!", "-i", "lo", "-j", "DROP")
	h.iptables("-A", "OUTPUT", "!", "-o", "lo", "-j", "DROP")
}

// dropFrom drops incoming packets from the given hosts.
func (h *host) dropFrom(others ...*host) {
	for _, o := range others {
		h.truth.begin(linkCut, h, o)
		h.iptables("-A", "INPUT", "-s", o.addr, "-j", "DROP")
	}
}

// closePort drops incoming packets for the agent's port, also those of established connections.
func (h *host) closePort() {
	h.truth.begin(portClosed, h, nil)
	h.iptables("-A", "INPUT", "!", "-i", "lo", "-p", "tcp", "--dport", port, "-j", "DROP")
}

// clearFirewall lets all packets pass again.
func (h *host) clearFirewall() {
	h.iptables("-F")
	h.truth.end(linkCut, h)
	h.truth.end(portClosed, h)
}

// readdress moves the host to a new address, and makes the others forget the old one.
func (h *host) readdress(addr string, others ...*host) {
	h.ip("addr", "flush", "dev", "eth0", "scope", "global")
	h.ip("addr", "add", addr+"/24", "dev", "eth0")
	for _, o := range others {
		o.ip("neigh", "flush", "all")
	}
}

// must runs a program of the system and returns what it printed.
func must(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v, want success: %s", name, strings.Join(args, " "), err, out)
	}
	return string(out)
}

// namespaces returns the namespaces whose names start with prefix.
func namespaces(prefix string) ([]string, error) {
	found, err := filepath.Glob(filepath.Join(netnsDir, prefix+"*"))
	for i, path := range found {
		found[i] = filepath.Base(path)
	}
	return found, err
}

// processes returns the pids in a namespace.
func processes(ns string) (pids []int, err error) {
	out, err := exec.Command("ip", "netns", "pids", ns).Output()
	for text := range strings.FieldsSeq(string(out)) {
		if pid, err := strconv.Atoi(text); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids, err
}

// removeLeftovers cleans up after a killed run. No other run may be active.
func removeLeftovers() error {
	left, err := namespaces(prefix)
	if err != nil {
		return err
	}
	for _, ns := range left {
		for pids, err := processes(ns); len(pids) > 0 || err != nil; pids, err = processes(ns) {
			if err != nil {
				return fmt.Errorf("ip netns pids %s: %w", ns, err)
			}
			for _, pid := range pids {
				syscall.Kill(pid, syscall.SIGKILL) // fails when it has just ended
			}
		}
	}
	return remove(prefix)
}

// remove removes the hosts whose namespaces start with prefix. It returns an error if one still has
// processes.
func remove(prefix string) error {
	all, err := namespaces(prefix)
	for _, ns := range all {
		pids, listed := processes(ns)
		err = errors.Join(err, listed)
		for _, pid := range pids {
			name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
			err = errors.Join(err, fmt.Errorf("process %d is left in namespace %s: %q", pid, ns, name))
			syscall.Kill(pid, syscall.SIGKILL)
		}
		if out, failed := exec.Command("ip", "netns", "del", ns).CombinedOutput(); failed != nil {
			err = errors.Join(err, fmt.Errorf("ip netns del %s: %w: %s", ns, failed, out))
		}
		err = errors.Join(err, os.RemoveAll(filepath.Join(confDir, ns)))
	}
	return err
}
