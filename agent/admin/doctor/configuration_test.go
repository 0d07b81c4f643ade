package doctor

import (
	"os"
	"strings"
	"testing"

	"are-we-alive/agent/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/test/support/testaid"
)

// Doctor tries the key that awa-agent key new-check --for writes, before the shared one.
func TestCheckKeyFiles(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	want := conf.UserKeyFile(os.Geteuid()) + " " + awa.CheckKeyFile
	if got := strings.Join(checkKeyFiles(), " "); !strings.HasSuffix(got, want) {
		t.Errorf("doctor tries %s, want %s", got, want)
	}
}

// Root's doctor accepts a configuration that belongs to the agent's user, as the agent does.
func TestRefusal_agentOwnsFile(t *testing.T) {
	if os.Geteuid() != 0 {
		testaid.Skip(t, "only root can give a file to another user")
	}
	const nobody = 65534
	t.Chdir(t.TempDir())
	const text = `{"first": true, "my_host": "127.0.0.1", "checks": {"a": "true"}}`
	testaid.NoError(t, os.WriteFile(awa.ConfigName, []byte(text), 0o600))
	testaid.NoError(t, os.Chown(awa.ConfigName, nobody, nobody))
	for uid, want := range map[int]int{nobody: 1, 1: 0} {
		loaded, err := config.Load(awa.ConfigName)
		testaid.NoError(t, err)
		loaded.CheckWriters(uid)
		if got := len(loaded.Checks.Checks); got != want {
			t.Errorf("CheckWriters(%d) leaves %d checks, want %d", uid, got, want)
		}
	}
}
