package conf

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// The agent of the working directory comes before check.json, unless the command names another agent.
func TestFindClient_here(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("XDG_CONFIG_HOME", dir)
	testaid.NoError(t, os.Mkdir(filepath.Dir(userClientFile), 0o700))
	testaid.NoError(t, os.WriteFile(userClientFile, []byte(`{"agents": "web1", "key_file": "other.key"}`), 0o600))
	testaid.NoError(t, os.WriteFile(awa.ConfigName, []byte(`{"my_port": 25500, "key_file": "own.key"}`), 0o600))
	want := func(named []string, agent, key string) {
		t.Helper()
		c, err := FindClient(named, nil)
		if err != nil || !slices.Equal(c.Agents, []string{agent}) || *c.KeyFile != key {
			t.Errorf("got %+v (%v), want %s with %s", c, err, agent, key)
		}
	}
	want(nil, "web1", "other.key")
	testaid.NoError(t, os.Mkdir(HereDir, 0o700))
	want(nil, "127.0.0.1:25500", "own.key")
	want([]string{"web2"}, "web2", "other.key")
	testaid.NoError(t, os.WriteFile(awa.ConfigName, []byte(`{`), 0o600))
	if c, err := FindClient(nil, nil); err == nil {
		t.Errorf("a broken configuration leads to %v", c.Agents)
	}
}

func TestHereNote(t *testing.T) {
	t.Chdir(t.TempDir())
	testaid.NoError(t, os.WriteFile("server.json", nil, 0o600))
	if got := hereNote("server.json"); got != "" {
		t.Errorf("hereNote without an agent in the directory = %q, want none", got)
	}
	testaid.NoError(t, os.WriteFile(awa.ConfigName, []byte("{}"), 0o600))
	testaid.NoError(t, os.Mkdir(HereDir, 0o700))
	for file, want := range map[string]bool{"server.json": true, "missing.json": false} {
		if got := hereNote(file); (got != "") != want {
			t.Errorf("hereNote(%s) = %q, want a note: %t", file, got, want)
		}
	}
}

func TestCommandHere(t *testing.T) {
	for command, want := range map[string]string{
		awa.ReadLog.Command:       ShowHereLog,
		awa.ReadKernelLog.Command: awa.ReadKernelLog.Command,
	} {
		if got := CommandHere(command); got != want {
			t.Errorf("CommandHere(%q) = %q, want %q", command, got, want)
		}
	}
}
