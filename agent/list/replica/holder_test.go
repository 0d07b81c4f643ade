package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testlist"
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
			r.started = time.Now().Add(-maxSightingAge)
			if test.own {
				r.uid = testlist.UID(1)
			}
			if got := (&registrar{Replica: r}).claimBlocked(t.Context(), r.list.Nodes()[0]); got.Code != test.code {
				t.Errorf("it says %+v", got)
			}
		})
	}
}

// When no other agent answers, an agent's own pings count: the holder must be silent without a break.
func TestClaimBlocked_alone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := &network{}
		r := &registrar{Replica: net.replica(t, listOf(t, 1))}
		entry := r.list.Nodes()[0]
		for i, want := range []awa.HealthCode{awa.Unlisted, awa.Duplicate, awa.Unlisted, ""} {
			if net.selfs = nil; want == awa.Duplicate {
				net.selfs = map[string]awa.Self{entry.Addr(): {UID: entry.UID, Name: entry.Name}}
			}
			if got := r.claimBlocked(t.Context(), entry); got.Code != want {
				t.Errorf("at look %d it says %+v", i, got)
			}
			time.Sleep(r.cfg.Timing.Vacate) // simulated
		}
	})
}
