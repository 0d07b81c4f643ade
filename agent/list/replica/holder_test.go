package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testlist"
)

// If the holder of an entry does not answer an agent, the reports of the other agents decide whether the agent may
// take the entry over.
func TestClaimBlocked(t *testing.T) {
	vacate := Timing{}.WithDefaults().Vacate
	move := Timing{}.WithDefaults().Move
	for name, test := range map[string]struct {
		own    bool // the entry is this agent's own, with its previous address
		others []time.Duration
		code   awa.HealthCode
	}{
		"it is alive":                   {false, []time.Duration{vacate, vacate, holderAlive}, awa.Duplicate},
		"all confirm a long silence":    {false, []time.Duration{vacate, vacate, vacate}, ""},
		"most confirm a long silence":   {false, []time.Duration{vacate, vacate, 0}, ""},
		"one of three confirms":         {false, []time.Duration{vacate, 0, 0}, awa.Unlisted},
		"one of two confirms":           {false, []time.Duration{vacate, 0}, awa.Unlisted},
		"this agent answers there":      {false, []time.Duration{askerAnswers, askerAnswers, 0}, ""},
		"one of two reaches this agent": {false, []time.Duration{askerAnswers, 0}, awa.Unlisted},
		"no reports, first own ping":    {false, nil, awa.Unlisted},
		"a copy of this agent is there": {true, []time.Duration{move, holderAlive}, awa.Duplicate},
		"old address is silent":         {true, []time.Duration{move, move}, ""},
		"old address is briefly silent": {true, []time.Duration{move - 1, move - 1}, awa.NotReached},
		"one of two confirms the move":  {true, []time.Duration{move, move - 1}, awa.NotReached},
	} {
		t.Run(name, func(t *testing.T) {
			r := (&network{silentFor: test.others}).newReplica(t, newList(t, 4))
			r.started = time.Now().Add(-maxSightingAge)
			if test.own {
				r.uid = testlist.UID(1)
			}
			if got := (&registrar{Replica: r}).tryClaim(t, r.list.Nodes()[0]); got.Code != test.code {
				t.Errorf("it says %+v", got)
			}
		})
	}
}

// tryClaim returns what keeps the agent from taking an entry now.
func (r *registrar) tryClaim(t *testing.T, entry awa.Node) awa.Condition {
	return r.claimBlocked(entry, r.probeHolder(t.Context(), entry, statusTimeout))
}

// If no other agent answers, the agent's own pings decide. A server that has run beside the holder never takes its node,
// which would hide the holder's death.
func TestClaimBlocked_alone(t *testing.T) {
	for name, test := range map[string]struct {
		answersAt int // the look at which the holder answers
		want      []awa.HealthCode
	}{
		"reinstalled": {-1, []awa.HealthCode{awa.Unlisted, ""}},
		"namesake":    {1, []awa.HealthCode{awa.Unlisted, awa.Duplicate, awa.Duplicate, awa.Duplicate}},
	} {
		synctest.Test(t, func(t *testing.T) {
			net := &network{}
			r := &registrar{Replica: net.newReplica(t, newList(t, 1))}
			entry := r.list.Nodes()[0]
			for i, want := range test.want {
				net.pingAnswers = nil
				if i == test.answersAt {
					net.pingAnswers = map[string]awa.Self{entry.Addr(): {UID: entry.UID, Name: entry.Name}}
				}
				if got := r.tryClaim(t, entry); got.Code != want {
					t.Errorf("%s: at look %d it says %+v", name, i, got)
				}
				time.Sleep(r.cfg.Timing.Vacate) // simulated
			}
		})
	}
}

func TestProbeResultOf_temporaryNodeThatHasLeft(t *testing.T) {
	r := &registrar{Replica: new(network).newReplica(t, newList(t, 2))}
	meta := r.list.Meta()
	for ephemeral, isFree := range map[string]bool{"1h": true, "": false} {
		entry := r.list.Nodes()[0]
		entry.Ephemeral = ephemeral
		st := awa.ClusterStatus{Cluster: meta.Cluster, History: meta.History, Nodes: []awa.NodeStatus{
			{Node: entry, Verdict: awa.Offline, Goodbye: &awa.Goodbye{Reason: awa.StopShutdown}},
		}}
		p, _ := r.probeResultOf(st, entry)
		if got := r.takeOverBlocked(entry, []probeResult{p}); (got.Code == "") != isFree {
			t.Errorf("with ephemeral %q it says %+v, want the name to be free at once: %v", ephemeral, got, isFree)
		}
	}
}
