package doctor

import (
	"strings"
	"testing"

	notifyconfig "are-we-alive/agent/notify/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestCoverage(t *testing.T) {
	prod := map[string]string{"env": "prod"}
	nodes := newWorld(300).nodes
	for i := range 40 {
		nodes[i].Labels = prod
	}
	for want, test := range map[string]struct {
		route notifyconfig.Route
		nodes []awa.Node
	}{
		"Covers all nodes":                {notifyconfig.Route{}, nodes},
		"Covers all nodes, CRITICAL only": {notifyconfig.Route{CriticalOnly: true}, nil},
		"Covers nodes with env=prod":      {notifyconfig.Route{Labels: prod}, nil},
		"Covers 0 nodes with env=prod":    {notifyconfig.Route{Labels: prod}, nodes[40:]},
		"Covers 40 nodes with env=prod, CRITICAL only: web1, web2, web3 and 37 more": {
			notifyconfig.Route{Labels: prod, CriticalOnly: true}, nodes},
		"Covers nodes without env=prod":         {notifyconfig.Route{Except: prod}, nil},
		"Covers 1 node without env=prod: web41": {notifyconfig.Route{Except: prod}, nodes[:41]},
		"Covers nodes with env=prod, but without role=db": {
			notifyconfig.Route{Labels: prod, Except: map[string]string{"role": "db"}}, nil},
	} {
		if got := Coverage(test.route, test.nodes); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestLook_routes(t *testing.T) {
	w := newWorld(3)
	w.nodes[1].Labels = map[string]string{"env": "prod"}
	w.nodes[2].Labels = map[string]string{"role": "db"}
	for label, want := range map[string]string{
		`"env=prod"`:              "",
		`"env=prd"`:               "No node has the label env=prd, so an entry of notify for ntfy://a.example/… covers no",
		`["env=prod", "role=db"]`: "No node has the labels env=prod and role=db,",

		`"env=prod", "except_label": "role=db"`: "",
		`"env=prod", "except_label": "role=bd"`: "No node has the label role=bd, so an entry of notify for " +
			"ntfy://a.example/… leaves",
	} {
		var c notifyconfig.Setting
		testaid.NoError(t, c.UnmarshalText([]byte(`{"url": "ntfy://a.example/ops", "label": `+label+`}`)))
		s := w.server(t)
		s.Targets = c.Targets
		for _, got := range []string{print(Look(t.Context(), s)), print(InspectChannels(t.Context(), s))} {
			if !strings.Contains(got, want) || strings.Contains(got, "No node has") != (want != "") {
				t.Errorf("%s: it says\n%swant %q", label, got, want)
			}
		}
	}
}

func TestLook_labelInOtherCase(t *testing.T) {
	w := newWorld(4)
	w.nodes[0].Labels = map[string]string{"env": "prod"}
	w.nodes[1].Labels = map[string]string{"env": "Prod"}
	w.nodes[2].Labels = map[string]string{"env": "production"}
	var c notifyconfig.Setting
	testaid.NoError(t, c.UnmarshalText([]byte(`[{"url": "ntfy://a.example/pager", "label": "env=prod"},
		{"url": "ntfy://a.example/chat", "except_label": "env=prod"}]`)))
	s := w.server(t)
	s.Targets = c.Targets
	const want = "The label env=prod in notify doesn't match web2, because upper and lower case differ ! "
	for _, got := range []string{print(Look(t.Context(), s)), print(InspectChannels(t.Context(), s))} {
		if strings.Count(got, want) != 1 {
			t.Errorf("it says\n%swant %q once", got, want)
		}
	}
}

func TestLook_uncoveredNodes(t *testing.T) {
	w := newWorld(7)
	w.nodes[1].Labels = map[string]string{"env": "prod"}
	w.nodes[2].Labels = map[string]string{"env": "prod"}
	const pager, chat = `{"url": "ntfy://a.example/pager", `, `{"url": "ntfy://a.example/chat", `
	const prod, rest = pager + `"label": "env=prod"}`, chat + `"except_label": "env=prod"}`
	for name, test := range map[string]struct{ entries, script, want string }{
		"no notifications":     {"", "", ""},
		"all are covered":      {prod + "," + rest, "", ""},
		"only critical alarms": {pager + `"severity": "critical"}`, "", ""},
		"a script":             {prod, "/bin/true", ""},
		"a misspelled label": {pager + `"label": "env=prdo"},` + rest, "",
			"No entry of notify covers web2 and web3, so web1 sends no alarm for these nodes ! "},
		"label in place of except_label": {prod + "," + chat + `"label": "env=prod"}`, "",
			"No entry of notify covers web1, web4, web5 and 2 more, so"},
	} {
		t.Run(name, func(t *testing.T) {
			var c notifyconfig.Setting
			testaid.NoError(t, c.UnmarshalText([]byte("["+test.entries+"]")))
			s := w.server(t)
			s.Targets = c.Targets
			s.OnEvent = test.script
			for _, got := range []string{print(Look(t.Context(), s)), print(InspectChannels(t.Context(), s))} {
				if !strings.Contains(got, test.want) || strings.Contains(got, "No entry") != (test.want != "") {
					t.Errorf("it says\n%swant %q", got, test.want)
				}
			}
		})
	}
}
