//go:build system

package test

import (
	"os"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/test/program"
)

// TestUser has a normal user of a server ask its agent, whose key belongs to the agent alone.
func TestUser(t *testing.T) {
	if !ownHost(t) {
		return
	}
	const dir, key = "/etc/are-we-alive", awa.ClusterKeyFile
	must(t, "install", "-D", "-t", "/etc/bin", program.Path("awa-agent"), program.Path("check_awa"))
	by := func(user, line string) string {
		return outputOf(t, asUser(t, user, strings.Fields("/etc/bin/"+line)...))
	}
	wantText(t, by("root", "awa-agent key new"), "exit 0")
	a := newAgent(t, "n1", "--first", "--key-file", key)
	a.Start()
	a.logged("registered")
	testaid.NoError(t, os.WriteFile(dir+"/cluster_info.json", []byte(`{"listen": "`+a.Addr()+`"}`), 0o644))
	why := "key file " + key + ": permission denied: "
	advice := why + "run it with sudo, or make a check key for daemon: sudo awa-agent key check --for daemon\n"
	for line, want := range map[string]string{
		"check_awa":                        "AWA UNKNOWN - " + advice + "exit 3",
		"awa-agent node list":              "awa-agent: " + advice + "exit 2",
		"awa-agent changes":                "awa-agent: " + advice + "exit 2",
		"awa-agent node remove n1":         "awa-agent: " + why + "run the command with sudo\nexit 2",
		"awa-agent key check --for daemon": "awa-agent: " + why + "run the command with sudo\nexit 2",
	} {
		wantText(t, by("daemon", line), exactly(want))
	}
	for range 2 { // the second one takes the place of the first
		wantText(t, by("root", "awa-agent key check --for daemon"), dir+"/check-1.key", "exit 0")
	}
	wantText(t, by("daemon", "check_awa"), "AWA OK - 1 node online", "exit 0")
	wantText(t, by("daemon", "awa-agent node list"), "n1", "exit 0")
	wantText(t, by("daemon", "awa-agent doctor"), "The agent n1 answers on port")
	os.Rename(key, dir+"/elsewhere.key") // as on a monitoring host
	os.Rename(dir+"/check-1.key", dir+"/check.key")
	wantText(t, by("root", "awa-agent key check --for mail"), "exit 0")
}
