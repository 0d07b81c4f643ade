package notify_test

import (
	"strings"
	"testing"

	"are-we-alive/agent/notify"
	"are-we-alive/pkg/awa"
)

// Entries with the same URL become one target, which gets the problems that any of them selects.
func TestRoutes_Select(t *testing.T) {
	all := targets(t, `[{"url": "ntfy://a/b", "label": "env=prod", "severity": "CRITICAL"},
		{"url": "ntfy://a/b", "label": ["env=test", "role=db"]}]`)
	if len(all) != 1 {
		t.Fatalf("the targets are %v, want one", all)
	}
	labeled := func(env, role string) *awa.Node {
		return &awa.Node{Labels: map[string]string{"env": env, "role": role}}
	}
	for name, c := range map[string]struct {
		node     *awa.Node
		severity awa.Severity
		want     bool
	}{
		"critical in prod":     {labeled("prod", "web"), awa.SeverityCritical, true},
		"a warning in prod":    {labeled("prod", "db"), awa.SeverityWarning, false},
		"both labels":          {labeled("test", "db"), awa.SeverityWarning, true},
		"one of both":          {labeled("test", "web"), awa.SeverityCritical, false},
		"of the whole cluster": {nil, awa.SeverityWarning, true},
	} {
		if got := all[0].Routes.Select(c.node, c.severity); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
	err := new(notify.Config).UnmarshalText([]byte(`["ntfy://a/b", {"url": "ntfy://a/b", "label": "a=b", "after": "1m"}]`))
	if err == nil || !strings.Contains(err.Error(), "give both the same after") {
		t.Errorf("different options for one URL: got %v", err)
	}
}
