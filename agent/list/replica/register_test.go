package replica

import (
	"testing"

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
