//go:build system

package test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/test/program"
)

// TestUser has a normal user of a server ask its agent, whose key belongs to the agent alone.
func TestUser(t *testing.T) {
	if !ownHost(t, nil) {
		return
	}
	ownFolder(t, "/etc")
	const dir, user = "/etc/are-we-alive", "daemon"
	key := filepath.Join(dir, "cluster.key")
	bin := t.TempDir()
	err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755), os.Chmod("/etc", 0o755), os.Chmod(filepath.Dir(bin), 0o755))
	for _, name := range []string{"awa-agent", "check_awa"} {
		err = errors.Join(err, exec.Command("install", "-m", "755", program.Path(name), bin).Run())
	}
	testaid.NoError(t, err)
	if r := program.Run(t, "awa-agent", "key", "new", key); r.Code != 0 {
		t.Fatal(r)
	}
	a := newAgent(t, "n1", "--first", "--key-file", key)
	a.Start()
	testaid.NoError(t, os.WriteFile(dir+"/cluster_info.json", []byte(`{"listen": "`+a.Addr()+`"}`), 0o644))
	says := func(args string) (code int, text string) {
		words := strings.Fields(args)
		cmd := exec.CommandContext(t.Context(), filepath.Join(bin, words[0]), words[1:]...)
		asUser(t, cmd, user)
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState == nil {
			t.Fatal(err)
		}
		return cmd.ProcessState.ExitCode(), string(out)
	}
	why := "key file " + key + ": permission denied: "
	advice := why + "run it with sudo, or make a check key for daemon: sudo awa-agent key check --for daemon\n"
	for args, want := range map[string]struct {
		code int
		text string
	}{
		"check_awa":                        {3, "AWA UNKNOWN - " + advice},
		"awa-agent node list":              {2, "awa-agent: " + advice},
		"awa-agent changes":                {2, "awa-agent: " + advice},
		"awa-agent node remove n1":         {2, "awa-agent: " + why + "run the command with sudo\n"},
		"awa-agent key check --for daemon": {2, "awa-agent: " + why + "run the command with sudo\n"},
	} {
		if code, text := says(args); code != want.code || text != want.text {
			t.Errorf("%s: exit code %d with\n%swant\n%s", args, code, text, want.text)
		}
	}
	for range 2 { // the second one takes the place of the first
		if r := program.Run(t, "awa-agent", "key", "check", "--for", user); r.Code != 0 || !strings.Contains(r.Out,
			dir+"/check-1.key") {
			t.Fatal(r)
		}
	}
	for args, want := range map[string]string{"check_awa": "AWA OK - 1 node online", "awa-agent node list": "n1"} {
		if code, text := says(args); code != 0 || !strings.Contains(text, want) {
			t.Errorf("%s with a check key: exit code %d with\n%s", args, code, text)
		}
	}
	os.Rename(key, dir+"/elsewhere.key") // as on a monitoring host
	os.Rename(dir+"/check-1.key", dir+"/check.key")
	if r := program.Run(t, "awa-agent", "key", "check", "--for", "mail"); r.Code != 0 {
		t.Error(r)
	}
}
