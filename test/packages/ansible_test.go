//go:build system

package packages

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// fleet is the machines that Ansible manages.
type fleet struct {
	t         *testing.T
	dir       string // contains the inventory
	inventory string
	machines  []*machine
}

// newFleet boots three Debian machines with Python, which Ansible needs.
func newFleet(t *testing.T) *fleet {
	t.Helper()
	tree := treeWith(t, "python", "python3-apt")
	var machines []*machine
	var beside *machine
	text := "[are_we_alive]\n"
	for i, name := range []string{"web1", "web2", "web3"} {
		machines = append(machines, bootTree(t, name, copyOf(t, tree, name), beside))
		beside = machines[0]
		text += fmt.Sprintf("%s awa_settings='{\"listen\": \"127.0.0.1%d\"}'\n", name, i+1)
	}
	return manage(t, text, machines)
}

// manage returns a fleet of running machines. The inventory has their short or full names.
func manage(t *testing.T, inventory string, machines []*machine) *fleet {
	t.Helper()
	f := &fleet{t: t, dir: t.TempDir(), machines: machines}
	// A stand-in for ssh, because no network leads to the machines.
	ssh := `#!/bin/sh
while [ $# -gt 2 ]; do shift; done
exec nsenter --target "$(cat "` + f.dir + `/${1%%.*}")" --all --wdns=/root env -i HOME=/root LC_ALL=C.UTF-8 \
	PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin sh -c "$2"
`
	testaid.NoError(t, testaid.WriteProgram(filepath.Join(f.dir, "ssh"), []byte(ssh), 0o755))
	for _, m := range machines {
		testaid.NoError(t, os.WriteFile(filepath.Join(f.dir, m.name), []byte(m.init), 0o600))
	}
	inventory += "[are_we_alive:vars]\nansible_become=false\nansible_ssh_executable=" + filepath.Join(f.dir, "ssh") +
		"\nansible_ssh_transfer_method=piped\nansible_ssh_args=\nansible_python_interpreter=/usr/bin/python3\n"
	f.inventory = filepath.Join(f.dir, "inventory")
	testaid.NoError(t, os.WriteFile(f.inventory, []byte(inventory), 0o600))
	return f
}

// play runs the playbook, and returns Ansible's output.
func (f *fleet) play(args ...string) string {
	f.t.Helper()
	out, err := f.tryPlay(args...)
	if err != nil {
		f.t.Fatalf("ansible-playbook %q: %v\n%s", args, err, out)
	}
	return out
}

// tryPlay is like play, but returns an error instead of failing the test.
func (f *fleet) tryPlay(args ...string) (string, error) {
	cmd := exec.CommandContext(f.t.Context(), "ansible-playbook", append([]string{"-i", f.inventory,
		"../../packaging/ansible/are-we-alive.yml"}, args...)...)
	cmd.Env = append(os.Environ(), "HOME="+f.dir, "ANSIBLE_PIPELINING=true", "ANSIBLE_NOCOLOR=true")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// TestRelease_ansible sets up a cluster with the playbook, gives it a new key, and upgrades it.
func TestRelease_ansible(t *testing.T) {
	testaid.ReleaseOnly(t)
	t.Parallel()
	f := newFleet(t)
	old := file(t, theStage.first, debs[0])
	f.play("-e", "package="+old)
	for _, m := range f.machines {
		m.awaitOK(3)
	}
	first := f.machines[0]
	key := func(m *machine) string { return m.sh("grep -v '^#' /etc/are-we-alive/cluster.key") }
	before := key(first)
	if out := f.play("-e", "package="+old); strings.Count(out, "changed=0") != 3 {
		t.Errorf("played again, it changes something:\n%s", out)
	}
	// Simulate a reinstall of the first server in the inventory.
	first.sh("systemctl stop awa-agent && rm -r /var/lib/are-we-alive/* /etc/are-we-alive/cluster*")
	if out, err := f.tryPlay("-e", "package="+old, "--limit", "web1"); err == nil ||
		!strings.Contains(out, "Leave out --limit") {
		t.Errorf("a server that is set up alone begins a cluster of its own: %v\n%s", err, out)
	}
	f.play("-e", "package="+old)
	for _, m := range f.machines {
		if key(m) != before {
			t.Errorf("a server without a key gave %s another one", m.name)
		}
		m.awaitOK(3)
	}
	first.sh("systemctl stop awa-agent && rm -r /var/lib/are-we-alive/*") // and its configuration was restored
	f.play("-e", "package="+old)
	for _, m := range f.machines {
		m.awaitOK(3)
	}

	first.sh("awa-agent key check /etc/are-we-alive/check.key && chown daemon /etc/are-we-alive/check.key") // for NRPE
	f.play("--tags", "rotate")
	if got := first.sh("stat -c '%U %a' /etc/are-we-alive/check.key"); got != "daemon 600\n" {
		t.Errorf("the check key is %s", got)
	}
	for _, m := range f.machines {
		if now := key(m); now == before || now != key(first) || strings.Count(now, "\n") != 1 {
			t.Error("the keys are not one new key")
		}
		m.awaitOK(3)
	}
	if r := first.run("ls", "/etc/are-we-alive/new.key"); r.code == 0 {
		t.Error("the new key lies about")
	}

	f.play("-e", "package="+file(t, theStage.newer, debs[0]))
	for _, m := range f.machines {
		if got := strings.TrimSpace(m.must("dpkg-query", "-W", "-f", "${Version}", "are-we-alive")); got != newVersion+"-1" {
			t.Errorf("%s has the version %s", m.name, got)
		}
	}
	testaid.Await(t, bootMost, func() error {
		r := first.run("check_awa")
		if !strings.HasPrefix(r.out, "AWA OK - 3 nodes online") {
			return fmt.Errorf("check_awa says %s", r.all())
		}
		return nil
	})
}
