package config_test

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/notify/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func targets(t *testing.T, text string) []config.Target {
	t.Helper()
	var c config.Setting
	testaid.NoError(t, c.UnmarshalText([]byte(text)))
	return c.Targets
}

func TestSetting(t *testing.T) {
	all := targets(t, `["ntfy://ntfy.example/ops", {"url": "pagerduty:///0123456789abcdef0123456789abcdef", "after": "2m",
		"repeat": "4h", "#": "night"}, {"url": "matrix://ops:secret@matrix.example/?rooms=a", "resolved": false}]`)
	if len(all) != 3 || !all[0].Resolved || all[1].After != 2*time.Minute || all[1].Repeat != 4*time.Hour ||
		!all[1].Resolved || all[2].Resolved {
		t.Errorf("UnmarshalText gives the targets %+v, want three with the options of their entries", all)
	}
	if one := targets(t, "ntfy://ntfy.example/ops"); len(one) != 1 || one[0].URL.ID() != all[0].URL.ID() {
		t.Errorf("UnmarshalText of a bare URL gives %+v, want one target with the same id as in an array", one)
	}
	for url, want := range map[string]int{"smtp://mail.example/?from=a@b.example&to=c@b.example,+d@b.example,": 2,
		"telegram://1:geheim@telegram?chats=@a,@b,@c": 3, "ntfy://ntfy.example/ops?tags=a,b": 1} {
		if all := targets(t, url); len(all) != want {
			t.Errorf("%s is %d targets, want %d", url, len(all), want)
		}
	}
	const first = "has a mistake: entry 1 "
	for text, want := range map[string]string{
		`17`:                                          first + "is not a URL, such as ntfy://ntfy.sh/TOPIC",
		`["ntfy.example/geheim"]`:                     first + "is not a URL, such as ntfy://ntfy.sh/TOPIC",
		`["slak://geheim"]`:                           first + `names the unknown service "slak": use bark, `,
		`["logger://"]`:                               first + `names the unknown service "logger": use bark, `,
		`["ntfy://ntfy.example"]`:                     first + "is not a URL for ntfy: topic is required",
		`["slack://geheim"]`:                          first + "is not a URL for slack: ",
		`["telegram://1:geheim@telegram"]`:            first + "is not a URL for telegram: ",
		`["ntfy://%zz:geheim@a/b"]`:                   first + "is not a URL",
		`{"url": "ntfy://a/b", "ntfy://a/geheim": 1}`: first + "has an unknown key: use url",
		`[7]`:                                              first + "must be a URL, or an object such as ",
		`["ntfy://a/b", {"after": "2m"}]`:                  "has a mistake: entry 2 has no url",
		`[{"url": "ntfy://a/b", "after": 5}]`:              first + `has an invalid after: use a time up to 24h`,
		`[{"url": "ntfy://a/b", "repeat": "1s"}]`:          first + `has an invalid repeat: use a time from 1m to 744h`,
		`[{"url": "ntfy://a/b", "resolved": "yes"}]`:       first + "has an invalid resolved: use true or",
		`[{"url": "ntfy://a/b", "afer": "2m"}]`:            first + `has the unknown key "afer": use url`,
		`["` + strings.Repeat(`ntfy://a/b","`, 20) + `x"]`: "has 21 entries: at most 20 are allowed",
		`[{"url": "ntfy://a/b", "label": "prod"}]`:         first + `has an invalid label: "prod" is not a label with a value`,
		`[{"url": "ntfy://a/b", "label": {"a": "b"}}]`:     first + `has an invalid label: write "env=prod"`,
		`[{"url": "ntfy://a/b", "label": []}]`:             first + `has an invalid label: write "env=prod"`,
		`[{"url": "ntfy://a/b", "label": ["a=b", "a=c"]}]`: first + `has two values for the label a`,
		`[{"url": "ntfy://a/b", "severity": "high"}]`:      first + `has an invalid severity: use "critical"`,
		`["ntfy://a/b"`:                                    "must be a URL, or an array of URLs and objects",
	} {
		err := new(config.Setting).UnmarshalText([]byte(text))
		if err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "geheim") {
			t.Errorf("%s is refused with\n%v\nwant\n%s", text, err, want)
		}
	}
}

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
	err := new(config.Setting).UnmarshalText([]byte(`["ntfy://a/b", {"url": "ntfy://a/b", "label": "a=b", "after": "1m"}]`))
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
		err := new(config.Setting).UnmarshalText([]byte(`{"url": "ntfy://a/b", ` + entry + `}`))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", entry, err, want)
		}
	}
}
