package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// A past has the groups of a node on each day from day 1 on, or "-" for none. The period ends on day 3.
func TestNodePast_ownership(t *testing.T) {
	day := func(n int) time.Time { return time.Date(2026, 3, n, 0, 0, 0, 0, time.UTC) }
	for past, want := range map[string]string{
		"a":         "always",
		"b":         "never",
		"-":         "never",
		"a b":       "never",
		"a -":       "never",
		"b a":       "from day 2",
		"a b a":     "from day 3",
		"b - a":     "from day 2",
		"a - a":     "always",
		"- - - a":   "always",
		"- - - b a": "never",
		"b b b a":   "never",
		"b - - a":   "from day 2",
		"a a a b":   "always, formerly",
		"a a,b":     "always",
		"b b,a":     "always",
		"b b,a a":   "always",
		"b,c b,a":   "from day 2",
	} {
		var p nodePast
		for i, groups := range strings.Fields(past) {
			var n awa.Node
			if all := strings.Split(groups, ","); groups != "-" {
				n.Labels = map[string]string{awa.LabelGroup: all[0], "rack": fmt.Sprint(i)}
				n = n.WithGroups(all[1:])
			}
			p = append(p, nodeVersion{n, day(i + 1)})
		}
		o, isOwned := p.ownership([]string{"group=a"}, day(4))
		got := "always"
		switch {
		case !isOwned:
			got = "never"
		case !o.since.IsZero():
			got = fmt.Sprint("from day ", o.since.Day())
		case o.former != nil:
			got += ", formerly"
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", past, got, want)
		}
	}
}

// A past has a node's customer, or "-" for none, from each minute on. The period ends at minute 0.
func TestNodePast_ownershipAfterThePeriod(t *testing.T) {
	end := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct{ past, want string }{
		"added later":                       {"0:a", ""},
		"added later, with a typo":          {"1:a 2:b", ""},
		"a typo":                            {"-9:- 1:a 2:b", "b"},
		"a typo, and another edit":          {"-9:- 1:a 2:a 3:b", "b"},
		"a typo is removed":                 {"-9:- 1:a 2:-", ""},
		"a typo is removed, then corrected": {"-9:- 1:a 2:- 500:b", "b"},
		"a real owner":                      {"-9:- 1:a 62:b", "a"},
		"a real owner with many edits":      {"-9:- 1:a 40:a 80:a 81:b", "a"},
		"an owner at the end":               {"-1:a 1:b", "a"},
		"an owner at the end, and a typo":   {"-1:a 1:- 2:c 3:b", "a"},
	} {
		var p nodePast
		for version := range strings.FieldsSeq(c.past) {
			minute, customer, _ := strings.Cut(version, ":")
			after, _ := time.ParseDuration(minute + "m")
			var n awa.Node
			if customer != "-" {
				n.Labels = map[string]string{"customer": customer}
			}
			p = append(p, nodeVersion{n, end.Add(after)})
		}
		got := ""
		for _, customer := range []string{"a", "b", "c"} {
			if _, isOwned := p.ownership([]string{"customer=" + customer}, end); isOwned {
				got += customer
			}
		}
		if got != c.want {
			t.Errorf("%s: it belongs to %q, want %q", name, got, c.want)
		}
	}
}
