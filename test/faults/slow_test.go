//go:build system

package faults

import (
	"fmt"
	"os"
	"sync"
	"time"

	"are-we-alive/test/support/rig"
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
		near, err = rig.Tap(h.name)
		if err == nil {
			far, err = rig.Tap("slow0")
		}
		return err
	})
	var all sync.WaitGroup
	all.Go(func() { rig.ForwardFrames(far, near, 0) })
	all.Go(func() { rig.ForwardFrames(near, far, delay) })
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
