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
			t.Errorf("%s: Select = %v, want %v", name, got, c.want)
		}
	}
	err := new(notify.Config).UnmarshalText([]byte(`["ntfy://a/b", {"url": "ntfy://a/b", "label": "a=b", "after": "1m"}]`))
	if err == nil || !strings.Contains(err.Error(), "give both the same after") {
		t.Errorf("UnmarshalText with different options for one URL: %v, want the advice to make them the same", err)
	}
}

// An entry with except_label gets exactly the nodes that an entry with the same label leaves out.
func TestRoutes_exceptLabel(t *testing.T) {
	for _, label := range []string{`"env=prod"`, `["env=prod", "role=db"]`} {
		all := targets(t, `[{"url": "ntfy://a/some", "label": `+label+`}, {"url": "ntfy://a/rest", "except_label": `+label+`}]`)
		some := all[0].Routes
		rest := all[1].Routes
		for _, labels := range []map[string]string{nil, {"env": "test"}, {"env": "prod"}, {"env": "prod", "role": "db"}} {
			n := &awa.Node{Labels: labels}
			if some.Select(n, awa.SeverityCritical) == rest.Select(n, awa.SeverityCritical) {
				t.Errorf("%s: a node with %v goes to both URLs or to neither", label, labels)
			}
		}
		if !rest.Select(nil, awa.SeverityWarning) {
			t.Errorf("%s: a problem of the whole cluster is left out", label)
		}
	}
}

func TestRoutes_labelAndExceptLabel(t *testing.T) {
	all := targets(t, `[{"url": "ntfy://a/b", "label": "env=prod", "except_label": "role=db"},
		{"url": "ntfy://a/b", "label": "env=prod", "except_label": "role=db", "severity": "critical"}]`)
	for role, want := range map[string]bool{"web": true, "db": false} {
		n := &awa.Node{Labels: map[string]string{"env": "prod", "role": role}}
		if got := all[0].Routes.Select(n, awa.SeverityCritical); got != want {
			t.Errorf("role=%s: Select = %v, want %v", role, got, want)
		}
	}
	for entry, want := range map[string]string{
		`"except_label": "prod"`:                          "has an invalid label",
		`"except_label": []`:                              "has an invalid label",
		`"except_label": ["env=a", "env=b"]`:              "has two values for the label env in except_label",
		`"except_label": "env=prod", "label": "env=prod"`: "covers no node",
	} {
		err := new(notify.Config).UnmarshalText([]byte(`{"url": "ntfy://a/b", ` + entry + `}`))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", entry, err, want)
		}
	}
}
