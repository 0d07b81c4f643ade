//go:build system && !only

package faults

import (
	"slices"
	"testing"
	"time"

	"are-we-alive/test/support/say"
)

// A title that fails to parse would never be caught as false.
func TestTitleClaims(t *testing.T) {
	for title, want := range map[string][]claim{
		say.Offline("n1 and n2"):                  {{node: "n1", state: isAway}, {node: "n2", state: isAway}},
		say.NoAnswer.Still("n1-20"):               {{node: "n1-20", state: isAway}},
		say.Back("n1") + " after 4 min":           {{node: "n1", state: isBack, least: 4 * time.Minute, most: 5 * time.Minute}},
		say.NoAnswer.Past("n1") + " for 40 s":     {{node: "n1", state: wasAway, least: 40 * time.Second, most: 41 * time.Second}},
		say.Unreachable.From("n1").Headline("n2"): {{node: "n2", state: isAway, viewer: "n1"}},
		say.Unreachable.From("n1").End("n2"):      {{node: "n2", state: isBack, viewer: "n1"}},
		"n3 was cut off for 1 min": {
			{node: "n3", state: wasAway, viewer: "n3", least: time.Minute, most: 2 * time.Minute},
		},
		say.Flapping.Headline("n1"): nil,
	} {
		if got := titleClaims(title); !slices.Equal(got, want) {
			t.Errorf("%q claims %+v, want %+v", title, got, want)
		}
	}
}
