//go:build system

package install

import (
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/packaging/manual"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// TestContainer follows "In a container" of docs/reference/containers.md on two servers.
func TestContainer(t *testing.T) {
	if !rig.OwnHost(t, "nsenter", "unshare", "mount") {
		return
	}
	document, err := manual.ReadDocument("../../docs/reference/containers.md")
	testaid.NoError(t, err)
	var blocks []string // the Dockerfile, and the commands of each server
	for _, block := range document.Code() {
		if block.Section == "In a container" {
			blocks = append(blocks, block.Text)
		}
	}
	if len(blocks) != 3 {
		t.Fatalf("the section has %d blocks, want 3", len(blocks))
	}
	web1, web2 := newDockerHosts(t, blocks[0])
	for line := range strings.Lines(blocks[1]) {
		web1.do(line)
	}
	for line := range strings.Lines(blocks[2]) {
		web2.do(strings.Replace(line, "scp 10.0.0.1:", "cp "+web1.dir, 1))
	}
	check := func() string { return web1.exec("check_awa", "-vv") }
	rig.AwaitText(t, check, "^AWA OK - 2 nodes online", "web1", "web2")
	rig.WantText(t, web2.exec("awa-agent", "doctor"), "exit 0$")
	listNodes := func() string { return web1.exec("awa-agent", "node", "list", "-o", "json") }
	before := listNodes()
	rig.WantText(t, before, `"uid"`)

	began := time.Now()
	testaid.NoError(t, web2.container.Process.Signal(syscall.SIGTERM))
	if err := web2.container.Wait(); err != nil || time.Since(began) > testaid.Stretch(3*time.Second) {
		t.Fatalf("the container ends after %s: %v", time.Since(began), err)
	}
	rig.AwaitText(t, check, "web2 .*stopped")

	// The next container also has a shell, for a local check that leaves an orphan.
	config := web2.dir + "/srv/awa/cluster_info.json"
	rig.Write(t, config, `{"checks": {"orphan": {"args": ["/bin/sh", "-c", "sleep 600 >/dev/null 2>&1 & echo left $!"]}}}`)
	rig.Must(t, "chmod", "644", config)
	const shell = "-v /bin/sh:/bin/sh -v /bin/sleep:/bin/sleep -v /lib:/lib -v /lib64:/lib64 "
	start := regexp.MustCompile(`docker run -d .*`).FindString(blocks[2])
	web2.do(strings.Replace(start, "-v ", shell+"-v ", 1))
	rig.AwaitText(t, check, "^AWA OK - 2 nodes online")
	rig.AwaitText(t, web2.log.String, `check=orphan state=ok text="left \d+"`)
	rig.AwaitText(t, web2.processes, rig.Exactly("1"))
	rig.WantText(t, listNodes(), rig.Exactly(before))
}

// newDockerHosts returns the servers web1 at 10.0.0.1 and web2 at 10.0.0.2, which share a cable.
func newDockerHosts(t *testing.T, dockerfile string) (web1, web2 *dockerHost) {
	t.Helper()
	testaid.NoError(t, syscall.Mount("tmpfs", "/run", "tmpfs", 0, "")) // for the names of the namespaces
	rig.Must(t, "ip", "link", "add", "web1", "type", "veth", "peer", "name", "web2")
	newHost := func(name, addr string) *dockerHost {
		rig.Must(t, "ip", "netns", "add", name)
		rig.Must(t, "ip", "link", "set", name, "netns", name)
		rig.Must(t, "ip", "-n", name, "addr", "add", addr+"/24", "dev", name)
		rig.Must(t, "ip", "-n", name, "link", "set", name, "up")
		rig.Must(t, "ip", "-n", name, "link", "set", "lo", "up")
		dir := t.TempDir()
		// As make build leaves them with a strict umask.
		rig.Must(t, "install", "-m", "700", program.Path("awa-agent"), program.Path("check_awa"), dir)
		return &dockerHost{t: t, name: name, dir: dir, dockerfile: dockerfile}
	}
	return newHost("web1", "10.0.0.1"), newHost("web2", "10.0.0.2")
}
