package doctor

import (
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

func TestStaleCopies(t *testing.T) {
	old, next := trust.NewKey().Check(), trust.NewKey().Check()
	former, unknown := trust.NewKey().Check(), trust.NewKey().Check()
	for name, test := range map[string]struct {
		file    string
		keys    []trust.Key
		command string // "" for no finding
	}{
		"current":                  {"check.key", []trust.Key{next, old}, ""},
		"a round behind":           {"check.key", []trust.Key{old, next}, "awa-agent key refresh"},
		"the agent's previous key": {"icinga.key", []trust.Key{former}, "awa-agent key refresh"},
		"an unknown key":           {"check.key", []trust.Key{unknown}, "awa-agent key new-check >DIR/check.key"},
		"a user's unknown key":     {"check-0.key", []trust.Key{unknown}, "awa-agent key new-check --for root"},
		"a deleted user":           {"check-987654.key", []trust.Key{unknown}, "rm DIR/check-987654.key"},
		"another cluster":          {"branch.key", []trust.Key{unknown}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, test.file)
			testaid.NoError(t, trust.WriteFile(path, test.keys[0], test.keys[1:]...))
			got := ""
			for _, f := range staleCopies(dir, []trust.Key{next, old}, []string{former.ID()}) {
				got += strings.NewReplacer(dir, "DIR", "'", "").Replace(f.Commands[0])
				if !f.Warning || !strings.Contains(f.Text, path) {
					t.Errorf("%+v must be a warning that names the file", f)
				}
			}
			if got != test.command {
				t.Errorf("the remedy is %q, want %q", got, test.command)
			}
		})
	}
}
