package main

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"syscall"
)

// The benchmark runs in a network namespace of its own. That has the name server and all devices, and is the router
// between servers, which have a namespace each.

const (
	// envIsolated is set once the benchmark runs in its own namespaces.
	envIsolated = "AWA_BENCH_ISOLATED"
	// router is the benchmark's own address.
	router = "198.18.0.1"
)

// isolate restarts this program in new namespaces, in which it is root. It returns only if that fails.
func isolate() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	const script = `ip link set lo up
		ip addr add ` + router + ` dev lo
		ip route add local 198.19.0.0/16 dev lo
		echo 1 >/proc/sys/net/ipv4/ip_forward
		echo 0 0 >/proc/sys/net/ipv4/ping_group_range
		conf=$(mktemp)
		echo nameserver ` + router + ` >"$conf"
		mount --bind "$conf" /etc/resolv.conf
		rm "$conf"
		exec "$@"`
	args := []string{"env", "unshare", "--map-root-user", "--net", "--mount", "sh", "-ec", script, "sh", self}
	env := append(os.Environ(), envIsolated+"=1")
	return syscall.Exec("/usr/bin/env", append(args, os.Args[1:]...), env)
}

// host is a server or a device.
type host struct {
	name string
	ip   netip.Addr
}

// server returns server i of a cluster. Clusters that run at the same time have different numbers.
func server(cluster, i int) host {
	ip := netip.AddrFrom4([4]byte{198, 18, byte(1 + cluster), byte(1 + i)})
	return host{name: fmt.Sprintf("s%d-%d.test", cluster, i), ip: ip}
}

func device(i int) host {
	ip := netip.AddrFrom4([4]byte{198, 19, byte(1 + i/250), byte(1 + i%250)})
	return host{name: fmt.Sprintf("d%d.test", i), ip: ip}
}

// wrapper returns the start of a command that runs a program on a server. The server disappears with the program.
func (h host) wrapper() []string {
	const script = `link=to$$ ip=$1
		shift
		ip link set lo up
		ip link add name eth0 type veth peer name $link netns $PPID
		ip link set eth0 addrgenmode none up
		ip addr add $ip peer ` + router + ` dev eth0
		ip route add default via ` + router + `
		nsenter --target $PPID --net sh -ec "ip link set $link addrgenmode none up; ip route replace $ip dev $link"
		exec "$@"`
	return []string{"unshare", "--net", "sh", "-ec", script, "sh", h.ip.String()}
}

// trafficOf returns the bytes that the server of a process has received and sent, as its interface counts them. It
// returns 0 for a process that is not on a server.
func trafficOf(pid int) (int64, error) {
	table, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/dev", pid))
	_, row, found := strings.Cut(string(table), "eth0:")
	if !found {
		return 0, err
	}
	var received, sent, other int64
	_, err = fmt.Sscan(row, &received, &other, &other, &other, &other, &other, &other, &other, &sent)
	return received + sent, err
}

// cutOff silences the servers of agents, as a loss of power does. They are back when they are started again.
func cutOff(agents []*agentProcess) error {
	var commands strings.Builder
	for _, a := range agents {
		ip, _, _ := strings.Cut(a.addr, ":")
		fmt.Fprintf(&commands, "route replace blackhole %s\nlink delete to%d\n", ip, a.pid())
	}
	ip := exec.Command("ip", "-batch", "-")
	ip.Stdin = strings.NewReader(commands.String())
	if out, err := ip.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", ip, err, out)
	}
	return nil
}
