//go:build system

package packages

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// Three of four servers still answer over their open connections, but can't work: one root file system is read-only,
// one is full, and one firewall lets nobody in.
func TestDebian_halfDead(t *testing.T) {
	t.Parallel()
	s := newSite(t, "half-dead", "nameserver "+hubAddress+"\n")
	s.hub.serveNames("")
	for i, name := range []string{"mon1", "failed1", "full1", "locked1"} {
		s.agents = append(s.agents, s.addServer(name, i+1, s.tree))
	}
	healthy, failed, full, locked := s.agents[0], s.agents[1], s.agents[2], s.agents[3]
	failedDevice := failed.moveToOwnDisk()
	full.moveToOwnDisk()
	for _, m := range s.agents {
		m.powerOn()
	}
	locked.write("/root/open.nft", statefulFirewall("accept"))
	locked.write("/root/shut.nft", statefulFirewall("drop"))
	locked.inNetwork("nft", "-f", locked.path("/root/open.nft"))
	askOn := []*server{healthy}

	s.play("set-up", func() {
		s.setUpCluster()
		s.setUpChat()
	}, truth{askOn: s.agents})
	s.play("three servers break", func() {
		locked.inNetwork("nft", "-f", locked.path("/root/shut.nft"))
		must(t, "sh", "-c", "echo test >/sys/fs/ext4/"+failedDevice+"/trigger_fs_error")
		full.sh("for n in 1 2 3; do cat /dev/zero >/filler$n 2>/dev/null; sync -f /; done")
	}, truth{
		askOn: askOn, offline: []string{"failed1", "full1", "locked1"}, lasts: 100 * time.Second,
		chat: []string{"failed1 alarm", "full1 alarm", "locked1 alarm"},
	})
	for m, want := range map[*server]string{failed: "after an error", full: "is full", locked: "a firewall blocks the port"} {
		out, err := m.try("awa-agent doctor")
		if err == nil || !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			t.Errorf("doctor on %s says\n%s\nwant a fault with %q", m.name, out, want)
		}
	}
	s.play("two are repaired", func() {
		locked.inNetwork("nft", "-f", locked.path("/root/open.nft"))
		full.do("rm /filler*")
	}, truth{askOn: askOn, offline: []string{"failed1"}, chat: []string{"full1 ok", "locked1 ok"}})
}

// statefulFirewall returns the rules of an ordinary firewall, whose policy decides about new connections.
func statefulFirewall(policy string) string {
	return `table inet wall {
	chain incoming {
		type filter hook input priority 0; policy ` + policy + `;
		iif lo accept
		ct state established,related accept
	}
}
`
}

// moveToOwnDisk puts the root of a server that is down on a small ext4, and returns the name of its loop device. /usr stays
// where it is.
func (m *server) moveToOwnDisk() (device string) {
	image := filepath.Join(m.t.TempDir(), "image")
	root, err := os.MkdirTemp("/run", "awa-test-") // where the agents of other tests ignore a failed file system
	testaid.NoError(m.t, err)
	m.t.Cleanup(func() { os.Remove(root) })
	must(m.t, "truncate", "-s", "200M", image)
	must(m.t, "mkfs.ext4", "-q", "-e", "remount-ro", "-N", "20000", image)
	must(m.t, "mount", "-o", "loop", image, root)
	m.t.Cleanup(func() { must(m.t, "umount", "--recursive", "--lazy", root) })
	must(m.t, "sh", "-ec", `find "$0" -mindepth 1 -maxdepth 1 ! -name usr -exec cp -a -t "$1" {} +
		mkdir "$1/usr"
		mount --bind "$0/usr" "$1/usr"`, m.dir, root)
	m.dir = root
	return filepath.Base(strings.TrimSpace(must(m.t, "findmnt", "-no", "SOURCE", "--mountpoint", root)))
}
