//go:build system

package packages

import (
	"bytes"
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
	program   string // ansible-playbook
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
	f := &fleet{t: t, dir: t.TempDir(), machines: machines, program: "ansible-playbook"}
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

// play runs the playbook, which must succeed without warnings, and returns Ansible's output.
func (f *fleet) play(args ...string) string {
	f.t.Helper()
	out, err := f.tryPlay(args...)
	if err != nil {
		f.t.Fatalf("ansible-playbook %q: %v\n%s", args, err, out)
	}
	if strings.Contains(out, "WARNING]") {
		f.t.Errorf("ansible-playbook %q warns:\n%s", args, out)
	}
	return out
}

// tryPlay is like play, but returns an error instead of failing the test.
func (f *fleet) tryPlay(args ...string) (string, error) {
	cmd := exec.CommandContext(f.t.Context(), f.program, append([]string{"-i", f.inventory,
		"../../packaging/ansible/are-we-alive.yml"}, args...)...)
	cmd.Env = append(os.Environ(), "HOME="+f.dir, "ANSIBLE_PIPELINING=true", "ANSIBLE_NOCOLOR=true")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// wantRefusal runs the playbook, which must fail with a text.
func (f *fleet) wantRefusal(text string, args ...string) {
	f.t.Helper()
	if out, err := f.tryPlay(args...); err == nil || !strings.Contains(out, text) {
		f.t.Errorf("ansible-playbook %q: %v, want a failure with %q\n%s", args, err, text, out)
	}
}

// wantNoChange runs the playbook, which must have nothing to do.
func (f *fleet) wantNoChange(args ...string) {
	f.t.Helper()
	if out := f.play(args...); strings.Count(out, "changed=0") != len(f.machines) {
		f.t.Errorf("ansible-playbook %q changes something:\n%s", args, out)
	}
}

// state returns what a run can change on the machines: the agents' processes and their files.
func (f *fleet) state() (text string) {
	for _, m := range f.machines {
		text += m.property("MainPID") + "\n" + m.run("sh", "-c", "sha256sum /etc/are-we-alive/*").out
	}
	return text
}

func (f *fleet) awaitOK() {
	f.t.Helper()
	for _, m := range f.machines {
		m.awaitOK(len(f.machines))
	}
}

// clusterKeys returns the lines of the key file, without comments.
func (m *machine) clusterKeys() string { return m.sh("grep -v '^#' " + keyFile) }

// currentAnsible returns the program that test/install-ansible.sh installs.
func currentAnsible(t *testing.T) string {
	cache, err := os.UserCacheDir()
	testaid.NoError(t, err)
	program := filepath.Join(cache, "are-we-alive", "ansible", "bin", "ansible-playbook")
	if !exists(program) {
		testaid.Skip(t, "there is no current Ansible: run test/install-ansible.sh")
	}
	return program
}

// TestRelease_ansible sets up a cluster with the playbook, changes its settings and its key, and upgrades it.
func TestRelease_ansible(t *testing.T) {
	testaid.ReleaseOnly(t)
	t.Parallel()
	for name, find := range map[string]func(*testing.T) string{
		"Debian":  func(t *testing.T) string { return testaid.Tool(t, "ansible-playbook") },
		"current": currentAnsible,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			program := find(t)
			f := newFleet(t)
			f.program = program
			withPackage := "--extra-vars=package=" + file(t, theStage.first, debs[0])
			f.checkSetUp(withPackage)
			f.checkReinstall(withPackage)
			f.checkSettings(withPackage)
			f.checkRotation()
			f.checkUpgrade()
		})
	}
}

func (f *fleet) checkSetUp(withPackage string) {
	f.play(withPackage, "--check")
	if exists(f.machines[0].path("/etc/are-we-alive")) {
		f.t.Error("--check installs the package")
	}
	f.play(withPackage)
	f.awaitOK()
	f.wantNoChange(withPackage)
	f.wantNoChange(withPackage, "--check")
}

// checkReinstall checks that the first server of the inventory finds its cluster again.
func (f *fleet) checkReinstall(withPackage string) {
	first := f.machines[0]
	before := first.clusterKeys()
	first.sh("systemctl stop awa-agent && rm -r /var/lib/are-we-alive/*")
	f.play(withPackage, "--limit", "web1")
	f.awaitOK()

	first.sh("systemctl stop awa-agent && rm -r /var/lib/are-we-alive/* /etc/are-we-alive/cluster*")
	f.wantRefusal("Leave out --limit", withPackage, "--limit", "web1")
	f.play(withPackage)
	for _, m := range f.machines {
		if m.clusterKeys() != before {
			f.t.Errorf("a server without a key gave %s another one", m.name)
		}
	}
	f.awaitOK()
}

// checkSettings changes a configuration that was edited by hand, in a run that is interrupted.
func (f *fleet) checkSettings(withPackage string) {
	const byHand = `{"listen": "127.0.0.12", "#": "Größe", "checks": {"app": "echo {{.State}}"}, "log_level": "warn"`
	const settings = `{"awa_settings": {"labels": {"rack": "7"}, "log_level": null}}`
	m := f.machines[1]
	args := []string{withPackage, "--limit", m.name, "-e", settings}
	m.write(settingsFile, byHand+`, "checks": {"disk": "true"}}`)
	f.wantRefusal("has a key twice", args...)

	m.write(settingsFile, "\ufeff"+byHand+"}")
	m.sh("chgrp _awa-agent " + settingsFile + " && chmod 640 " + settingsFile)
	before := f.state()
	if out := f.play(append(args, "--check")...); strings.Contains(out, "changed=0") || f.state() != before {
		f.t.Errorf("--check must show the change, and not make it:\n%s", out)
	}

	const dropIn = "/etc/systemd/system/awa-agent.service.d/refuse.conf"
	m.write(dropIn, "[Unit]\nRefuseManualStop=yes\n")
	m.sh("systemctl daemon-reload")
	f.wantRefusal("Unable to restart", args...)
	m.sh("rm " + dropIn + " && systemctl daemon-reload")
	f.play(args...)
	wantText(f.t, "the node list", m.sh("awa-agent node list"), "rack=7")

	const want = `{"listen":"127.0.0.12","#":"Größe","checks":{"app":"echo{{.State}}"},"labels":{"rack":"7"}}`
	if got := m.sh("tr -d ' \\n' <" + settingsFile); got != want {
		f.t.Errorf("without spaces, the configuration is %s, want %s", got, want)
	}
	wantText(f.t, "the configuration's access", m.sh("stat -c '%U:%G %a' "+settingsFile), "root:_awa-agent 640")
}

func (f *fleet) checkRotation() {
	first := f.machines[0]
	const checkKey = "/etc/are-we-alive/check.key"
	first.sh("awa-agent key new-check " + checkKey + " && chgrp daemon " + checkKey + " && chmod 640 " + checkKey)
	first.sh("awa-agent key new-check --for games")
	oldKeys := first.clusterKeys()

	before := f.state()
	f.play("--tags", "rotate", "--check")
	f.wantRefusal("web3 would keep the old key", "--tags", "rotate", "--limit", "web1,web2")
	inventory, err := os.ReadFile(f.inventory)
	testaid.NoError(f.t, err)
	incomplete := *f
	incomplete.inventory += "-without-web3"
	testaid.NoError(f.t, os.WriteFile(incomplete.inventory, bytes.Replace(inventory, []byte("web3"), []byte("#"), 1), 0o600))
	incomplete.wantRefusal("web3 would keep the old key", "--tags", "rotate")
	if f.state() != before {
		f.t.Error("--check or a refused run has changed something")
	}

	// A copy that can't be replaced interrupts the run.
	first.sh("mount --bind " + checkKey + " " + checkKey)
	f.wantRefusal("refresh "+checkKey, "--tags", "rotate")
	wantText(f.t, "doctor", first.run("awa-agent", "doctor").all(), checkKey+" is stale")
	first.sh("umount " + checkKey)

	f.play("--tags", "rotate")
	for _, m := range f.machines {
		if now := m.clusterKeys(); now == oldKeys || now != first.clusterKeys() || strings.Count(now, "\n") != 1 {
			f.t.Errorf("%s doesn't have the one new key", m.name)
		}
	}
	f.awaitOK()
	wantText(f.t, "the check key's access", first.sh("stat -c '%U:%G %a' "+checkKey), "root:daemon 640")
	for _, user := range []string{"daemon", "games"} {
		first.must("setpriv", "--reuid", user, "--regid", user, "--init-groups", "check_awa")
	}
	if exists(first.path("/etc/are-we-alive/new.key")) {
		f.t.Error("new.key is left over")
	}
}

func (f *fleet) checkUpgrade() {
	f.play("-e", "package="+file(f.t, theStage.newer, debs[0]))
	for _, m := range f.machines {
		if got := m.packageVersion(); got != newVersion+"-1" {
			f.t.Errorf("%s has the version %s", m.name, got)
		}
	}
	f.awaitOK()
}

func (m *machine) packageVersion() string {
	return strings.TrimSpace(m.must("dpkg-query", "-W", "-f", "${Version}", "are-we-alive"))
}
