package channels

import (
	"slices"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
)

// agentsFrom returns an agent for each word. A word is a name, followed by details with commas.
func agentsFrom(text string) (all []Agent) {
	for word := range strings.FieldsSeq(text) {
		details := strings.Split(word, ",")
		a := Agent{Name: details[0], Self: &awa.Self{}}
		for _, detail := range details[1:] {
			switch key, value, _ := strings.Cut(detail, "="); key {
			case "has":
				a.Self = &awa.Self{NotifyURLs: true, Channels: []awa.Channel{{ID: "chat"}}}
			case "offline":
				a.Self = nil
			case "hidden":
				a.Self, a.Notifies = nil, true
			case "outbound":
				a.IsOutboundOnly = true
			case "site":
				a.Site = value
			case "contact":
				a.ContactOf = []string{value}
			}
		}
		all = append(all, a)
	}
	return all
}

func lackingNames(agents []Agent) (names []string) {
	for _, a := range Lacking(agents, "chat") {
		names = append(names, a.Name)
	}
	return names
}

func TestLacking(t *testing.T) {
	for name, test := range map[string]struct{ agents, want string }{
		"alone":                       {"a,has", ""},
		"two servers":                 {"a,has b", "b"},
		"twelve servers":              {"a b c d e,has f g h i j k l", "a b"},
		"three have it":               {"a b,has c,has d,has e,offline", ""},
		"a running server goes first": {"a,has b,offline c d", "c d"},
		"one at each site":            {"a,has b c d,site=x e,site=x f,site=y g,site=z", "d f g"},
		"a site counts among three":   {"a,has b c d,site=x", "b d"},
		"a site is offline":           {"a,has b,has c,has d,site=x,offline", "d"},
		"it may have it already":      {"a,has b c d,hidden e,hidden", "d e"},
		"a branch and its contacts":   {"a,has b c,contact=t d,contact=t t,outbound,site=x u,outbound,site=x", "c d t"},
		"a contact covers its site":   {"a,has b,site=y c,site=y,contact=t t,outbound,site=x", "c t"},
		"contacts beyond three":       {"a,has b,has c,has d,contact=t e t,outbound,has", "d"},
		"an outbound-only one lacks":  {"t,outbound a,has b c d,contact=t", "b c"},
	} {
		want := strings.Fields(test.want)
		if got := lackingNames(agentsFrom(test.agents)); !slices.Equal(got, want) {
			t.Errorf("%s: it asks for %q, want %q", name, got, want)
		}
		for i, first := range want {
			agents := agentsFrom(test.agents)
			at := slices.IndexFunc(agents, func(a Agent) bool { return a.Name == first })
			agents[at].Self = &awa.Self{Channels: []awa.Channel{{ID: "chat"}}}
			if got := lackingNames(agents); !slices.Equal(got, slices.Delete(slices.Clone(want), i, i+1)) {
				t.Errorf("%s: after %s, it asks for %q, want the rest of %q", name, first, got, want)
			}
		}
	}
}

func TestToCopyFrom(t *testing.T) {
	for agents, want := range map[string]string{
		"a,has new":                    "a",
		"a,has b,has c,has new":        "",
		"a,has b,has c,has new,site=x": "a b c",
	} {
		if got := ToCopyFrom(agentsFrom(agents), "new"); strings.Join(got, " ") != want {
			t.Errorf("%s: it names %q, want %q", agents, got, want)
		}
	}
}
