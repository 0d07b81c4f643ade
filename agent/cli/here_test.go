package cli

import (
	"os"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

func TestHere_besideAnotherCluster(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("XDG_CONFIG_HOME", dir)
	addr := testaid.FreeAddr(t)
	testaid.NoError(t, os.Mkdir("are-we-alive", 0o700))
	writeFile(t, dir, "are-we-alive/check.json", `{"agents": "`+addr+`", "key_file": ""}`, 0o600)
	check := func(line, text string, want bool) {
		t.Helper()
		_, _, errs := runCommand(t, dir, strings.Fields(line)...)
		if strings.Contains(errs, text) != want {
			t.Errorf("%s printed %q; want %q in it: %v", line, errs, text, want)
		}
	}
	const note = "Note: using this directory's agent"
	check("node list", note, false)

	testaid.NoError(t, os.Mkdir(conf.HereDir, 0o700))
	testaid.NoError(t, trust.WriteFile(conf.HereKeyFile, trust.NewKey()))
	writeFile(t, dir, awa.ConfigName, `{"listen": "`+addr+`", "key_file": "`+conf.HereKeyFile+`"}`, 0o600)
	for _, line := range []string{"node list", "node remove db1", "events", "key new-check", "notify test"} {
		check(line, note, true)
	}
	check("node list --agent "+addr, note, false)
	check("key new -", note, false)

	const refusal = "if you mean that key"
	check("key new-check --for no-such-user", refusal, true)
	check("key new-check --for no-such-user --key-file ./"+conf.HereKeyFile, refusal, false)
	check("key new-check own.key", refusal, false)
}
