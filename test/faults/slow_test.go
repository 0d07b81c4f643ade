//go:build system

package faults

import (
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// slow delays everything that a host sends until stop is called. It splices a second link into the
// host's cable, and forwards frames between the two after a delay. `tc netem` does the same, but
// many kernels lack it.
func (n *network) slow(h *host, delay time.Duration) (stop func()) {
	n.t.Helper()
	n.bridge.ip("link", "add", "slow0", "type", "veth", "peer", "name", "slow1")
	n.bridge.ip("link", "set", "slow0", "up")
	n.bridge.ip("link", "set", h.name, "nomaster")
	n.bridge.ip("link", "set", "slow1", "master", "br0", "up")
	var near, far *os.File
	n.bridge.inside(func() (err error) {
		near, err = tap(h.name)
		if err == nil {
			far, err = tap("slow0")
		}
		return err
	})
	var all sync.WaitGroup
	all.Go(func() { forwardFrames(far, near, 0) })
	all.Go(func() { forwardFrames(near, far, delay) })
	return func() {
		near.Close()
		far.Close()
		all.Wait()
		n.bridge.ip("link", "del", "slow0")
		n.bridge.ip("link", "set", h.name, "master", "br0")
	}
}

// slowSync returns the words before a command that delay each of its syncs. The command keeps its process id.
func slowSync(delay time.Duration) []string {
	if delay == 0 {
		return nil
	}
	return []string{"strace", "-D", "-f", "--seccomp-bpf", "-qq", "-o", os.DevNull, "-e", "trace=fdatasync",
		"-e", fmt.Sprint("inject=fdatasync:delay_exit=", delay.Microseconds())}
}

// tap opens an interface for reading and writing frames. Each frame has a header with the kernel's
// pending work, such as checksum offload.
func tap(name string) (*os.File, error) {
	link, err := net.InterfaceByName(name)
	if err != nil {
		return nil, err
	}
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	const everyProtocol = unix.ETH_P_ALL<<8&0xff00 | unix.ETH_P_ALL>>8 // in network order
	err = errors.Join(
		unix.SetsockoptInt(fd, unix.SOL_PACKET, unix.PACKET_VNET_HDR, 1),
		unix.SetsockoptInt(fd, unix.SOL_PACKET, unix.PACKET_IGNORE_OUTGOING, 1),
		unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: everyProtocol, Ifindex: link.Index}),
	)
	if err != nil {
		unix.Close(fd)
		return nil, err
	}
	return os.NewFile(uintptr(fd), name), nil
}

// forwardFrames forwards each frame after a delay, until from is closed.
func forwardFrames(from, to *os.File, delay time.Duration) {
	type frame struct {
		due  time.Time
		data []byte
	}
	frames := make(chan frame, 10_000)
	var writer sync.WaitGroup
	writer.Go(func() {
		for f := range frames {
			<-time.After(time.Until(f.due))
			to.Write(f.data) // a frame that doesn't fit is lost, as on a wire
		}
	})
	defer writer.Wait()
	defer close(frames)
	buf := make([]byte, 1<<17)
	for {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		frames <- frame{time.Now().Add(delay), append([]byte(nil), buf[:n]...)}
	}
}
