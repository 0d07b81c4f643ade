//go:build system

package echo

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// namespace is a network namespace without a name. It has one thread, and disappears when the test ends.
type namespace struct {
	t      *testing.T
	thread int
	calls  chan func()
}

func newNamespace(t *testing.T) *namespace {
	n := &namespace{t: t, calls: make(chan func())}
	go func() {
		runtime.LockOSThread() // never unlocked, so that the thread ends with the goroutine
		for call := range n.calls {
			call()
		}
	}()
	t.Cleanup(func() { close(n.calls) })
	err := n.do(func() error {
		n.thread = unix.Gettid()
		return unix.Unshare(unix.CLONE_NEWNET)
	})
	if err != nil {
		testaid.Skip(t, "can't create a network namespace (", err, "): run as root")
	}
	return n
}

// do calls f inside the namespace.
func (n *namespace) do(f func() error) error {
	result := make(chan error)
	n.calls <- func() { result <- f() }
	return <-result
}

// run runs a shell script inside the namespace.
func (n *namespace) run(script string) {
	n.t.Helper()
	testaid.NoError(n.t, n.do(func() error {
		out, err := exec.Command("sh", "-ec", script).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%s: %w: %s", script, err, out)
		}
		return nil
	}))
}

// lan is a Sender and a peer on one link. The peer answers at 198.18.0.2 to 198.18.0.101, 2001:db8::2 to 2001:db8::101
// and fe80::2. The rest of 198.18.0.0/16 and 2001:db8::/64 is dead.
type lan struct {
	*Sender
	local, peer *namespace
}

// forBothKinds runs a test with ping sockets and with raw sockets.
func forBothKinds(t *testing.T, test func(*testing.T, lan)) {
	testaid.Tool(t, "ip")
	for name, groups := range map[string]string{"ping socket": fmt.Sprint(os.Getgid(), os.Getgid()), "raw socket": "1 0"} {
		t.Run(name, func(t *testing.T) {
			l := newLAN(t)
			l.local.run("echo " + groups + " >/proc/sys/net/ipv4/ping_group_range")
			test(t, l)
		})
	}
}

func newLAN(t *testing.T) lan {
	l := lan{local: newNamespace(t), peer: newNamespace(t), Sender: newSender(t)}
	l.local.run(`ip link set lo up
		ip link add eth0 index 52 type veth peer name eth0 netns ` + strconv.Itoa(l.peer.thread) + `
		ip addr add 198.18.0.1/16 dev eth0
		ip addr add 2001:db8::1/64 dev eth0 nodad
		ip addr add fe80::1/64 dev eth0 nodad
		ip link set eth0 up`)
	l.peer.run(`ip link set eth0 up
		ip addr add fe80::2/64 dev eth0 nodad
		for i in $(seq 2 101); do
			echo addr add 198.18.0.$i/16 dev eth0
			echo addr add 2001:db8::$i/64 dev eth0 nodad
		done | ip -batch -`)
	l.open = func(proto protocol, kind int) (fd int, err error) {
		err = l.local.do(func() error {
			fd, err = openSocket(proto, kind)
			return err
		})
		return fd, err
	}
	for began := time.Now(); <-start(t, l.Sender, "2001:db8::2", 300*time.Millisecond) != nil; {
		if time.Since(began) > time.Minute {
			t.Fatal("the peer doesn't answer after a minute, want the link up")
		}
	}
	return l
}

func wantSilence(t *testing.T, err error) {
	t.Helper()
	wantError(t, err, awa.CauseNoAnswer, "connect: no answer in time")
}

func TestLAN_addresses(t *testing.T) {
	forBothKinds(t, func(t *testing.T, l lan) {
		for _, host := range []string{"198.18.0.2", "::1", "fe80::2%52", "198.18.9.9,2001:db8::2", "2001:db9::1,198.18.0.2"} {
			if err := <-start(t, l.Sender, host, time.Minute); err != nil {
				t.Errorf("a ping of %s: %v, want an answer", host, err)
			}
		}
		for _, host := range []string{"198.18.9.9", "fe80::9%52", "2001:db9::1,198.18.9.9"} {
			wantSilence(t, <-start(t, l.Sender, host, 300*time.Millisecond))
		}
	})
}

// Requests to dead addresses wait for ARP in the send buffers. Later checks begin while those are still full.
func TestLAN_manyDeadAddresses(t *testing.T) {
	for family, c := range map[string]struct{ dead, living string }{
		"IPv4": {"198.18.%d.%d", "198.18.0.%d"},
		"IPv6": {"2001:db8::%d:%d", "2001:db8::%d"},
	} {
		t.Run(family, func(t *testing.T) {
			forBothKinds(t, func(t *testing.T, l lan) {
				for range 4 {
					var dead, living []<-chan error
					for i := range 600 {
						dead = append(dead, start(t, l.Sender, fmt.Sprintf(c.dead, 1+i/200, 1+i%200), time.Second))
					}
					for i := range 100 {
						living = append(living, start(t, l.Sender, fmt.Sprintf(c.living, 2+i), time.Second))
					}
					for _, result := range living {
						testaid.NoError(t, <-result)
					}
					for _, result := range dead {
						wantSilence(t, <-result)
					}
				}
			})
		})
	}
}

func TestLAN_failsLikeAConnection(t *testing.T) {
	testaid.Tool(t, "nft")
	forBothKinds(t, func(t *testing.T, l lan) {
		l.local.run(`ip route add unreachable 192.0.2.2
			ip route add prohibit 192.0.2.3
			ip route add blackhole 192.0.2.4
			echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6
			nft 'add table ip t; add chain ip t c { type filter hook output priority 0; policy drop; }'`)
		for _, host := range []string{"192.0.2.1", "192.0.2.2", "192.0.2.3", "192.0.2.4", "2001:db8::2"} {
			twin := l.local.do(func() error {
				_, err := net.Dial("tcp", net.JoinHostPort(host, "22"))
				return err
			})
			errno, _ := errors.AsType[syscall.Errno](twin)
			want := &awa.PingError{Stage: awa.StageConnect, Err: errno}
			wantError(t, <-start(t, l.Sender, host, time.Minute), awa.CauseOf(want), want.Error())
		}
		wantError(t, <-start(t, l.Sender, "198.18.0.2", time.Minute), awa.CauseOther, "connect: "+syscall.EPERM.Error())
	})
}

func TestLAN_failedWriteIsNotSilence(t *testing.T) {
	testaid.Tool(t, "tc")
	forBothKinds(t, func(t *testing.T, l lan) {
		const prefix = "connect: can't send ping: "
		testaid.NoError(t, <-start(t, l.Sender, "198.18.0.2", time.Minute))
		l.local.run("tc qdisc add dev eth0 root pfifo limit 0")
		err := <-start(t, l.Sender, "198.18.0.2", 500*time.Millisecond)
		wantError(t, err, awa.CauseCantPing, prefix+syscall.ENOBUFS.Error())
	})
}

func TestLAN_sendsOneRequest(t *testing.T) {
	forBothKinds(t, func(t *testing.T, l lan) {
		l.peer.run("echo 1 >/proc/sys/net/ipv4/icmp_echo_ignore_all")
		result := start(t, l.Sender, "198.18.0.2", 2*time.Second)
		wantSilence(t, <-start(t, l.Sender, "198.18.0.2", 500*time.Millisecond))
		l.peer.run("echo 0 >/proc/sys/net/ipv4/icmp_echo_ignore_all")
		wantSilence(t, <-result)
	})
}

// The peer answers a request to a multicast group, with the right token but from its own address.
func TestLAN_ignoresOtherSource(t *testing.T) {
	forBothKinds(t, func(t *testing.T, l lan) {
		wantSilence(t, <-start(t, l.Sender, "ff02::1%52", 300*time.Millisecond))
	})
}

func TestLAN_cancel(t *testing.T) {
	forBothKinds(t, func(t *testing.T, l lan) {
		ctx, cancel := context.WithCancel(t.Context())
		result := make(chan error, 1)
		l.Start(ctx, "198.18.9.9", func() {}, func(_ time.Duration, err error) { result <- err })
		wantSilence(t, <-start(t, l.Sender, "198.18.9.9", 300*time.Millisecond))
		cancel()
		wantError(t, <-result, awa.CauseOther, "connect: context canceled")
	})
}
