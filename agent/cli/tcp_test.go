package cli

import (
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
)

func TestWarnOfMySQLPort(t *testing.T) {
	db1 := awa.Node{Name: "db1"}.WithTCP([]awa.Port{3306})
	db2 := awa.Node{Name: "db2"}.WithTCP([]awa.Port{22, 3306})
	web := awa.Node{Name: "web"}.WithTCP([]awa.Port{22})
	for name, test := range map[string]struct {
		nodes []awa.Node
		want  string // "" for no warning
	}{
		"another port":     {[]awa.Node{web}, ""},
		"an agent's port":  {[]awa.Node{{Name: "a1", Port: 3306}}, ""},
		"the only port":    {[]awa.Node{db1}, "so give db1 another port"},
		"one of the ports": {[]awa.Node{db2}, "so give db2 another port"},
		"several nodes":    {[]awa.Node{db1, web, db2}, "so give 2 nodes (db1 and db2) another port"},
	} {
		var out strings.Builder
		warnOfMySQLPort(streams{err: &out}, test.nodes...)
		got := out.String()
		if !strings.Contains(got, test.want) || strings.Count(got, "\n") != min(len(test.want), 1) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
