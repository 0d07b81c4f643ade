package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

func TestRegister_takesOverNodeWithoutAgent(t *testing.T) {
	for name, keys := range map[string]string{"tcp": `"tcp":[22]`, "ping": `"icmp":true`} {
		runLab(t, name, func(t *testing.T, l *lab) {
			first := l.startAgents(1)[0]
			first.mustEdit(awa.Create, `{"name":"n2","host":"10.0.0.9","port":22,"imported":"hosts","own":1,`+
				`"watch_from":{"site":"b"},`+keys+`}`)
			l.start("n2", "10.0.0.2:1", "", nil, first.addr)
			l.waitFor("n2 has registered", func() bool { return first.st.Nodes()[1].UID != "" })
			if extra := first.st.Nodes()[1].Extra; len(extra) != 1 || extra["own"] == nil {
				t.Errorf("n2 has %s, want only the key own", extra)
			}
		})
	}
}

func TestRegister_recognizesShortAndFullName(t *testing.T) {
	for name, test := range map[string]struct {
		listed, host, agent string
		want                []string
	}{
		"listed with its full name":  {"n2.example.test", "10.0.0.2", "n2", []string{"n1", "n2.example.test"}},
		"listed with its short name": {"n2", "10.0.0.2", "n2.example.test", []string{"n1", "n2"}},
		"another machine":            {"n2.example.test", "10.0.0.9", "n2", []string{"n1", "n2.example.test", "n2"}},
		"another domain":             {"n2.a.test", "10.0.0.2", "n2.b.test", []string{"n1", "n2.a.test", "n2.b.test"}},
		"another name":               {"mail", "10.0.0.2", "n2", []string{"n1", "mail", "n2"}},
	} {
		runLab(t, name, func(t *testing.T, l *lab) {
			first := l.startAgents(1)[0]
			first.mustEdit(awa.Create, fmt.Sprintf(`{"name":%q,"host":%q,"port":22,"tcp":[22]}`, test.listed, test.host))
			second := l.start(test.agent, "10.0.0.2:1", "", nil, first.addr)
			l.waitFor("it has registered", func() bool { return len(first.st.Agents()) == 2 })
			time.Sleep(time.Minute) // simulated
			var names []string
			for _, n := range first.st.Nodes() {
				names = append(names, n.Name)
			}
			if !slices.Equal(names, test.want) {
				t.Errorf("the nodes are %q, want %q", names, test.want)
			}
			if problems := second.ownConditions(); len(problems) > 0 {
				t.Errorf("the agent reports %+v, want no problem", problems)
			}
		})
	}
}
