//go:build system

package install

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"syscall"
	"testing"
	"time"

	"are-we-alive/packaging/manual"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// The user without root, who has no account, and the checkout in that user's home directory.
const (
	guestID       = 54321
	guestHome     = "/mnt/guest"
	guestCheckout = guestHome + "/checkout"
)

// asGuest runs a shell script in the checkout, and returns what it prints followed by "exit N".
func asGuest(t *testing.T, script string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
	cmd.Dir = guestCheckout
	cmd.Env = []string{"HOME=" + guestHome, "PATH=/usr/bin:/bin"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: guestID, Gid: guestID}}
	out := rig.OutputOf(t, cmd)
	t.Logf("$ %s\n%s", script, out)
	if regexp.MustCompile(`systemctl|journalctl|/etc/are-we-alive|/var/lib`).MatchString(out) {
		t.Errorf("%s names the service or its files", script)
	}
	return out
}

// pasteAsGuest runs the command that the group of pattern finds in text.
func pasteAsGuest(t *testing.T, text, pattern string) string {
	t.Helper()
	return asGuest(t, groupOf(t, text, pattern))
}

// groupOf returns the text that the group of pattern matches.
func groupOf(t *testing.T, text, pattern string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if found == nil {
		t.Fatalf("%q is not in\n%s", pattern, text)
	}
	return found[1]
}

// acceptAt accepts connections at addr until the test ends, and closes each at once.
func acceptAt(t *testing.T, addr string) {
	t.Helper()
	ln, err := net.Listen("tcp", addr)
	testaid.NoError(t, err)
	t.Cleanup(func() { ln.Close() })
	go func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			conn.Close()
		}
	}()
}

// setUpJumpHost makes a built checkout for the guest, on a server that has an agent of another cluster with all its files.
// Of the servers in /etc/hosts, db1 has a closed port.
func setUpJumpHost(t *testing.T) {
	t.Helper()
	testaid.NoError(t, syscall.Mount("tmpfs", "/mnt", "tmpfs", 0, "mode=755"))
	for _, name := range []string{"awa-agent", "check_awa"} {
		rig.Install(t, program.Path(name), guestCheckout+"/bin/"+name, "755")
	}
	rig.Must(t, "chown", "-R", fmt.Sprint(guestID), guestHome)
	hostName, err := os.Hostname()
	testaid.NoError(t, err)
	const config = `{"first": true, "my_name": "packaged", "my_host": "10.0.0.1", "data_dir": "/mnt/data"}`
	for file, text := range map[string]string{
		"/etc/hosts":                          "127.0.0.1 localhost\n127.0.1.1 " + hostName + "\n10.0.0.2 web1\n10.0.0.3 db1\n",
		"/etc/are-we-alive/check.json":        `{"agents": ["10.0.0.1"], "key_file": "/etc/are-we-alive/check.key"}`,
		"/etc/are-we-alive/cluster_info.json": config,
	} {
		os.Remove(file) // it may be a link to a file of the machine
		testaid.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	}
	rig.Must(t, program.Path("awa-agent"), "key", "new")
	rig.Must(t, program.Path("awa-agent"), "key", "new-check", "/etc/are-we-alive/check.key")
	rig.StartServer(t, exec.Command(program.Path("awa-agent"), "run"))
	rig.Must(t, program.Path("check_awa"), "--wait", "30s")
	acceptAt(t, "10.0.0.2:22")
}

// TestWithoutRoot runs the guide's commands as a user without root, and pastes what the programs advise.
func TestWithoutRoot(t *testing.T) {
	if !rig.OwnHost(t) {
		return
	}
	setUpJumpHost(t)
	guide, err := manual.ReadDocument("../../docs/install.md")
	testaid.NoError(t, err)
	steps := guide.CodeOf("Without root")
	rig.WantText(t, asGuest(t, "bin/awa-agent init"), "run: bin/awa-agent init --here\nexit 2$")
	rig.WantText(t, asGuest(t, "bin/awa-agent join web1 -"), "needs root", "!--here", "exit 2$")
	rig.WantText(t, asGuest(t, "AWA_AGENT=10.0.0.1 bin/awa-agent init --here"), "run unset AWA_AGENT\nexit 2$")

	out := asGuest(t, "set -e\n"+steps[0])
	rig.WantText(t, out, "AWA OK - 1 node online", "exit 0$")
	out += asGuest(t, "set -e\n"+steps[1]+"\nbin/check_awa -o table") // a terminal gets the table without the flag
	rig.WantText(t, out, "CRITICAL - "+say.PortClosed.Plugin("db1")+` \(2 of 3 online\)`, `\nweb1 +Online `,
		"Next: bin/check_awa\n", "!packaged")
	addr := groupOf(t, out, `background, at (\S+)\. `)
	rig.WantText(t, rig.Must(t, "ss", "-Hltn", "sport = :"+groupOf(t, addr, `:(\d+)`)),
		`^LISTEN .* 127\.0\.0\.1:\d+ .*\n$`)
	rig.WantText(t, asGuest(t, "bin/awa-agent node remove web1 --key-file ''"), "exit 1$")
	rig.WantText(t, asGuest(t, "bin/awa-agent doctor"), "awa-data has ", "The node list has 3 nodes", "exit 0$")
	rig.WantText(t, asGuest(t, "bin/awa-agent init --here"), "already running, at "+addr, "exit 0$")
	rig.WantText(t, asGuest(t, "bin/awa-agent changes"), fmt.Sprint(guestID, "@"))
	setPath := groupOf(t, out, `by name: (.*)`)
	rig.WantText(t, asGuest(t, setPath+"; awa-agent node maintain db1 --for 2h && check_awa"), "AWA OK", "exit 0$")

	// A new network namespace permits no pings.
	out = asGuest(t, "bin/awa-agent node import --yes --ping /etc/hosts && bin/check_awa -o table")
	out = pasteAsGuest(t, out, `run (.*doctor)\n`)
	rig.WantText(t, pasteAsGuest(t, out, `(for n in .*)`), "exit 0$")
	rig.WantText(t, asGuest(t, "bin/check_awa --node web1"), "AWA OK")

	const page = "Status page: http://127.0.0.1:25484/\n"
	out = pasteAsGuest(t, asGuest(t, "bin/awa-agent init --here"), `Status page: +(.*)`)
	rig.WantText(t, out, "Restarting", page, "exit 0$")
	rig.WantText(t, rig.Must(t, "ss", "-Hltn", "sport = :25484"), "^LISTEN ")
	rig.WantText(t, asGuest(t, "bin/awa-agent init --here --web 127.0.0.1"), "already running", page, "exit 0$")
	wantPastablePage(t, "http://127.0.0.1:25484/?node=web1")

	out = pasteAsGuest(t, asGuest(t, "bin/awa-agent restart"), `run: (.*)`)
	rig.WantText(t, out, "Started the agent", page, "Remove it: .* rm -r cluster_info.json awa-data\n", "exit 0$")
	rig.WantText(t, asGuest(t, "bin/awa-agent uninstall"), `kill \d+.* rm -r cluster_info.json awa-data\n`)
	pasteAsGuest(t, out, `Stop it: +(.*)`)
	testaid.Await(t, 10*time.Second, func() error {
		return rig.Mismatch(asGuest(t, "bin/awa-agent stop"), "isn't running")
	})
	const start = " bin/awa-agent init --here\n"
	rig.WantText(t, asGuest(t, "bin/awa-agent node list"), start+"exit 1$")
	rig.WantText(t, asGuest(t, "bin/awa-agent doctor"), "is not running", start)
	acceptAt(t, addr)
	rig.WantText(t, pasteAsGuest(t, asGuest(t, "bin/check_awa -o table"), `run: (.*)`), "Another program has port",
		"exit 0$")
	rig.WantText(t, asGuest(t, "bin/check_awa"), "AWA OK - 2 ")

	rig.WantText(t, asGuest(t, "echo { >cluster_info.json; bin/check_awa"), "UNKNOWN - cluster_info.json")
	rig.WantText(t, rig.Must(t, program.Path("check_awa")), "AWA OK - 1 node online")
	rig.WantText(t, asGuest(t, "ls -A . .."), `^\.:\nawa-data\nbin\ncluster_info.json\n\n\.\.:\ncheckout\nexit 0$`)
	wantNoGuestFiles(t, "/tmp", "/var/tmp", "/dev/shm")
}

// wantPastablePage checks that the commands on the page of a node are for the guest's directory, and pastes one.
func wantPastablePage(t *testing.T, address string) {
	t.Helper()
	var html []byte
	testaid.Await(t, 10*time.Second, func() (err error) {
		html, err = rig.BodyOf(rig.Client.Get(address))
		return cmp.Or(err, rig.Mismatch(string(html), "Check it now"))
	})
	rig.WantText(t, string(html), "Run commands in the directory of the agent", "!as root", "!<code>(awa-agent|check_awa)")
	text := regexp.MustCompile(`</?span>`).ReplaceAllString(string(html), "")
	rig.WantText(t, pasteAsGuest(t, text, `<code>(.*check_awa --node .*?)</code>`), "AWA OK", "exit 0$")
}

// wantNoGuestFiles fails the test if the guest owns an entry of the directories.
func wantNoGuestFiles(t *testing.T, dirs ...string) {
	t.Helper()
	for _, dir := range dirs {
		entries, err := os.ReadDir(dir)
		testaid.NoError(t, err)
		for _, entry := range entries {
			info, err := entry.Info()
			if os.IsNotExist(err) { // another test has just removed it
				continue
			}
			testaid.NoError(t, err)
			if info.Sys().(*syscall.Stat_t).Uid == guestID {
				t.Errorf("the guest has left %s in %s", entry.Name(), dir)
			}
		}
	}
}
