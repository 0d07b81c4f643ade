package replica

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testlist"
)

// When an agent may take over an entry whose holder does not answer it: what most others say counts.
func TestClaimBlocked(t *testing.T) {
	vacate, move := Timing{}.WithDefaults().Vacate, Timing{}.WithDefaults().Move
	for name, test := range map[string]struct {
		own    bool // it is this agent's entry, at an address where it was before
		others []time.Duration
		code   awa.HealthCode
	}{
		"it is alive":                        {false, []time.Duration{vacate, vacate, alive}, awa.Duplicate},
		"it is gone for long":                {false, []time.Duration{vacate, vacate, vacate}, ""},
		"most have missed it for long":       {false, []time.Duration{vacate, vacate, 0}, ""},
		"one of three has":                   {false, []time.Duration{vacate, 0, 0}, awa.Unlisted},
		"one of two has":                     {false, []time.Duration{vacate, 0}, awa.Unlisted},
		"this agent answers there":           {false, []time.Duration{asker, asker, 0}, ""},
		"one of two takes it for this agent": {false, []time.Duration{asker, 0}, awa.Unlisted},
		"nobody says so, and it is new here": {false, nil, awa.Unlisted},
		"a copy of this agent is there":      {true, []time.Duration{move, alive}, awa.Duplicate},
		"nobody is where this one was":       {true, []time.Duration{move, move}, ""},
		"not for long":                       {true, []time.Duration{move - 1, move - 1}, awa.NotReached},
		"one of two says so":                 {true, []time.Duration{move, move - 1}, awa.NotReached},
	} {
		t.Run(name, func(t *testing.T) {
			r := (&network{gone: test.others}).replica(t, listOf(t, 4))
			if test.own {
				r.uid = testlist.UID(1)
			}
			if got := r.claimBlocked(t.Context(), r.list.Nodes()[0], awa.Node{Host: "b", Port: 1}); got.Code != test.code {
				t.Errorf("it says %+v", got)
			}
		})
	}
}
