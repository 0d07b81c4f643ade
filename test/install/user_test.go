//go:build system

package install

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// TestUser queries the local agent as an unprivileged user who can't read the cluster key.
func TestUser(t *testing.T) {
	if !rig.OwnHost(t) {
		return
	}
	const dir, key = "/etc/are-we-alive", awa.ClusterKeyFile
	rig.Must(t, "install", "-D", "-t", "/etc/bin", program.Path("awa-agent"), program.Path("check_awa"))
	by := func(user, line string) string {
		return rig.OutputOf(t, rig.AsUser(t, user, strings.Fields("/etc/bin/"+line)...))
	}
	rig.WantText(t, by("root", "awa-agent key new"), "exit 0")
	a := rig.NewAgent(t, "n1", "--first", "--key-file", key)
	a.Start()
	a.AwaitLogLine("registered")
	testaid.NoError(t, os.WriteFile(dir+"/cluster_info.json", []byte(`{"listen": "`+a.Addr()+`"}`), 0o644))
	why := "key file " + key + ": permission denied: "
	advice := why + "run it with sudo, or make a check key for daemon: sudo awa-agent key new-check --for daemon\n"
	for line, want := range map[string]string{
		"check_awa":                            "AWA UNKNOWN - " + advice + "exit 3",
		"awa-agent node list":                  "awa-agent: " + advice + "exit 2",
		"awa-agent changes":                    "awa-agent: " + advice + "exit 2",
		"awa-agent node remove n1":             "awa-agent: " + why + "run the command with sudo\nexit 2",
		"awa-agent key new-check --for daemon": "awa-agent: " + why + "run the command with sudo\nexit 2",
	} {
		rig.WantText(t, by("daemon", line), rig.Exactly(want))
	}
	for range 2 { // the second replaces the first
		rig.WantText(t, by("root", "awa-agent key new-check --for daemon"), dir+"/check-1.key", "exit 0")
	}
	rig.WantText(t, by("daemon", "check_awa"), "AWA OK - 1 node online", "exit 0")
	rig.WantText(t, by("daemon", "awa-agent node list"), "n1", "exit 0")
	rig.WantText(t, by("daemon", "awa-agent doctor"), "The agent n1 answers on port")
	os.Rename(key, dir+"/elsewhere.key") // as on a monitoring host
	os.Rename(dir+"/check-1.key", dir+"/check.key")
	rig.WantText(t, by("root", "awa-agent key new-check --for mail"), "exit 0")
}

// TestUser_protectedConfiguration queries an agent whose configuration only root can read, as another user.
func TestUser_protectedConfiguration(t *testing.T) {
	if !rig.OwnHost(t) {
		return
	}
	rig.Must(t, "install", "-D", "-t", "/etc/bin", program.Path("awa-agent"), program.Path("check_awa"))
	by := func(user, line string) string {
		return rig.OutputOf(t, rig.AsUser(t, user, "sh", "-c", "/etc/bin/"+line))
	}
	configure := func(addr string, mode os.FileMode) {
		rig.Write(t, awa.ConfigFile, `{"my_host": "127.0.0.1", "listen": "`+addr+`", "notify_url": "ntfy://127.0.0.1:1/ops"}`)
		testaid.NoError(t, os.Chmod(awa.ConfigFile, mode))
	}
	a := rig.NewAgent(t, "n1", "--first")
	a.Start()
	a.AwaitLogLine("registered")

	configure(a.Addr(), 0o640)
	const unknown = "no agent answers at 127.0.0.1:25483, and its real address is unknown because this user can"
	rig.WantText(t, by("daemon", "check_awa"), "^AWA UNKNOWN - "+unknown, awa.ConfigFile, "with -H or in ", "exit 3")
	rig.WantText(t, by("daemon", "awa-agent node list"), unknown, awa.ConfigFile, "with --agent", "exit 1")
	rig.WantText(t, by("daemon", "awa-agent doctor"), "may name another port", "!is not running")
	rig.WantText(t, by("daemon", "check_awa -H "+a.Addr()), "exit 0")
	rig.WantText(t, by("daemon", "check_awa -H 127.0.0.1"), "exit 2")
	rig.WantText(t, by("daemon", "check_awa -p 25483"), "exit 2")
	rig.WantText(t, by("root", "awa-agent doctor"), `their\s+check_awa\s+needs\s+-H`, "awa-agent key refresh")

	rig.Must(t, "chmod", "750", "/etc/are-we-alive")
	rig.WantText(t, by("daemon", "check_awa"), "chmod 755 /etc/are-we-alive", "exit 3")
	rig.WantText(t, by("daemon", "check_awa --key-file="), unknown, "chmod 755 /etc/are-we-alive", "exit 3")
	rig.Must(t, "chmod", "755", "/etc/are-we-alive")

	configure(a.Addr(), 0o644)
	closed := rig.AsUser(t, "daemon", "/etc/bin/check_awa") // as after sudo -u in root's home
	closed.Dir = ""
	rig.Must(t, "mkdir", "-m", "700", "/etc/closed")
	home, err := os.Getwd()
	testaid.NoError(t, errors.Join(err, os.Chdir("/etc/closed")))
	rig.WantText(t, rig.OutputOf(t, closed), "exit 0")
	testaid.NoError(t, os.Chdir(home))

	advice := regexp.MustCompile(`(chgrp .*)?chmod 640 .*`).FindString(by("root", "awa-agent doctor"))
	rig.Must(t, "sh", "-c", "PATH=/etc/bin:$PATH; umask 077; "+advice)
	rig.WantText(t, by("root", "awa-agent doctor"), "!All users can read", "!needs")
	rig.WantText(t, by("daemon", "check_awa"), "exit 0")
	rig.WantText(t, by("daemon", "awa-agent doctor"), `was\s+not\s+checked`, "The agent n1 answers")

	// The published address follows the configuration, and gives way to a check.json.
	moved := testaid.FreeAddr(t)
	configure(moved, 0o640)
	rig.WantText(t, by("root", "awa-agent key refresh"), "exit 0")
	rig.WantText(t, by("daemon", "check_awa"), "^AWA CRITICAL", moved, "exit 2")
	rig.Write(t, awa.CheckConfigFile, `{"agents": ["`+a.Addr()+`"]}`)
	testaid.NoError(t, os.Chmod(awa.CheckConfigFile, 0o644))
	rig.WantText(t, by("daemon", "check_awa"), "exit 0")
	a.Kill()
	rig.WantText(t, by("daemon", "check_awa"), "^AWA CRITICAL", "exit 2")
}
