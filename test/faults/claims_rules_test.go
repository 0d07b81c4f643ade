//go:build system && !only

package faults

import (
	"slices"
	"testing"
	"time"
)

// A title that fails to parse would never be caught as false.
func TestTitleClaims(t *testing.T) {
	for title, want := range map[string][]claim{
		"n1 and n2 are offline":   {{node: "n1", state: isAway}, {node: "n2", state: isAway}},
		"n1-20 is still offline":  {{node: "n1-20", state: isAway}},
		"n1 is back after 4 min":  {{node: "n1", state: isBack, least: 4 * time.Minute, most: 5 * time.Minute}},
		"n1 was offline for 40 s": {{node: "n1", state: wasAway, least: 40 * time.Second, most: 41 * time.Second}},
		"n1 can't reach n2":       {{node: "n2", state: isAway, viewer: "n1"}},
		"n1 can reach n2 again":   {{node: "n2", state: isBack, viewer: "n1"}},
		"n3 was cut off for 1 min": {
			{node: "n3", state: wasAway, viewer: "n3", least: time.Minute, most: 2 * time.Minute},
		},
		"n1 keeps going offline": nil,
	} {
		if got := titleClaims(title); !slices.Equal(got, want) {
			t.Errorf("%q claims %+v, want %+v", title, got, want)
		}
	}
}
