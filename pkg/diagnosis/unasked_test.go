package diagnosis

import (
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
)

func TestAdvice_outboundOnlyServerWasNotAsked(t *testing.T) {
	dark := darkAt("shop", "192.0.2.1")
	limited := dark
	limited.Node = dark.Node.WithFrom(map[string]string{awa.SiteLabel: "a"})
	unknown := website(failed("shop", awa.Offline, awa.StageResolve, awa.CauseNoSuchHost), awa.WebResult{})
	unrouted := website(failed("shop", awa.Offline, awa.StageConnect, awa.CauseNoNetwork), awa.WebResult{})
	b1, b2 := inBranch("b", online("b1")), inBranch("b", online("b2"))
	const hint = "Outbound-only servers such as b1 were not asked: if only they reach it, use awa-agent node set shop --from "
	for name, c := range map[string]struct {
		nodes []awa.NodeStatus
		want  string
	}{
		"one branch":         {[]awa.NodeStatus{dark, b1, b2}, hint + "site=b"},
		"an unknown name":    {[]awa.NodeStatus{unknown, b1}, hint + "site=b"},
		"no route":           {[]awa.NodeStatus{unrouted, b1}, hint + "site=b"},
		"two branches":       {[]awa.NodeStatus{dark, b1, b2, inBranch("c", online("c1"))}, hint + "KEY=VALUE"},
		"a site with spaces": {[]awa.NodeStatus{dark, inBranch("b; reboot", online("b1"))}, hint + "KEY=VALUE"},
		"no branch":          {[]awa.NodeStatus{dark}, ""},
		"a dead branch":      {[]awa.NodeStatus{dark, inBranch("b", silent("b1"))}, ""},
		"it has --from":      {[]awa.NodeStatus{limited, b1}, ""},
		"it answers":         {[]awa.NodeStatus{answers("shop", 503, ""), b1}, ""},
	} {
		whole, alone := findingsAboutShop(statusOf(append(c.nodes, online("n2"), online("n3"))...))
		for _, f := range []Finding{whole, alone} {
			if _, got, _ := strings.Cut(f.Advice().Do, ". "); got != c.want {
				t.Errorf("%s: the advice ends with %q, want %q", name, got, c.want)
			}
		}
	}
}
