package cli

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"are-we-alive/agent/config"
	"are-we-alive/test/support/testaid"
)

// The tables of docs/reference/configuration.md, which cluster_info.json(5) includes, have every key with its default
// and its allowed values, and no other key.
func TestManual_keys(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/configuration.md")
	testaid.NoError(t, err)
	type row struct{ value, byDefault string }
	rows := map[string]row{}
	pattern := regexp.MustCompile("(?m)^\\| `(\\w+)` \\| ([^|]+) \\| ([^|]+) \\| [^|]+ \\|$")
	for _, cells := range pattern.FindAllStringSubmatch(string(page), -1) {
		rows[cells[1]] = row{value: cells[2], byDefault: cells[3]}
	}
	commands := newParser().Model.Children
	run := commands[slices.IndexFunc(commands, func(n *kong.Node) bool { return n.Name == "run" })]
	for _, f := range slices.Concat(run.AllFlags(true)...) {
		key := config.Key(f)
		if key == "" {
			continue
		}
		r, found := rows[key]
		if !found {
			t.Errorf("docs/reference/configuration.md has no row for the key %s", key)
			continue
		}
		delete(rows, key)
		if f.Default != "" && r.byDefault != "`"+f.Default+"`" {
			t.Errorf("the default of %s is %s, and docs/reference/configuration.md says %s", key, f.Default, r.byDefault)
		}
		for _, value := range f.EnumSlice() {
			if value != "" && !strings.Contains(r.value, "`"+value+"`") {
				t.Errorf("docs/reference/configuration.md lacks the value %s of %s", value, key)
			}
		}
	}
	for key := range rows {
		t.Errorf("docs/reference/configuration.md has the key %s, and the agent doesn't", key)
	}
}
