//go:build system

package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
)

// slowList is a long one: it takes a while to go over to another history.
type slowList struct{ *store.Store }

// Rebase implements List.
func (l slowList) Rebase(from, state uint64, to awa.Meta, why string) error {
	time.Sleep(3 * time.Second) // simulated: what a list of 60,000 changes takes
	return l.Store.Rebase(from, state, to, why)
}

// Three of five servers fail, somebody runs awa-agent recover on one of the others, and the three come back. Whenever each
// of that happens, all agents follow one of both histories, and the list can be edited.
func TestLab_RecoveredTooSoon(t *testing.T) {
	for _, pause := range []struct{ recover, back time.Duration }{
		{0, 0}, {0, 5 * time.Second}, {0, 9 * time.Second}, {0, 20 * time.Second}, {2 * time.Second, 2 * time.Second},
		{2 * time.Second, 0}, {5 * time.Second, 4 * time.Second}, {9 * time.Second, 0}, {9 * time.Second, 2 * time.Second},
		{20 * time.Second, 0},
	} {
		t.Run(fmt.Sprint(pause), func(t *testing.T) {
			t.Parallel()
			inLab(t, func(l *lab) {
				all := l.voters(5)
				time.Sleep(2 * time.Minute) // simulated: only a leader of more than a minute outlasts a recovery
				slow := func(c *Config, _ *awa.Node) { c.List = slowList{c.List.(*store.Store)} }
				i := slices.IndexFunc(all, func(a *labAgent) bool { return a.IsLeader() })
				all[i], all[4] = all[4], all[i] // the leader stays
				for _, a := range all[:3] {
					a.stop()
				}
				time.Sleep(pause.recover) // simulated, the moment under test
				all[3].stop()
				all[3].recover()
				all[3] = l.start(all[3].name, all[3].addr, all[3].dir, slow)
				time.Sleep(pause.back) // simulated, likewise
				for i, a := range all[:3] {
					all[i] = l.start(a.name, a.addr, a.dir, slow)
					time.Sleep(time.Second) // simulated: servers don't boot at the same moment
				}
				time.Sleep(2 * time.Minute) // simulated: by then no agent may still be changing sides
				for i, a := range all {
					a.edit(awa.Create, createX(i))
				}
				l.same()
				l.untilVoters(5)
				time.Sleep(time.Minute) // of the bubble's clock: Raft must not stop while the voters change
			})
		})
	}
}
