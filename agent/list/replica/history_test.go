package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// slowList behaves like a long list: a switch to another history takes seconds.
type slowList struct{ *store.Store }

// Rebase implements List.
func (l slowList) Rebase(from, state uint64, to awa.Meta, why string) error {
	time.Sleep(3 * time.Second) // simulated: the time for a list of 60,000 changes
	return l.Store.Rebase(from, state, to, why)
}

// Three of five servers fail, awa-agent recover is run on a fourth, and the three return. Whatever the timing, all
// agents end up in the same history and the list can be edited.
func TestLab_RecoveredTooSoon(t *testing.T) {
	testaid.Slow(t)
	for _, pause := range []struct{ recover, back time.Duration }{
		{0, 0}, {0, 5 * time.Second}, {0, 9 * time.Second}, {0, 20 * time.Second}, {2 * time.Second, 2 * time.Second},
		{2 * time.Second, 0}, {5 * time.Second, 4 * time.Second}, {9 * time.Second, 0}, {9 * time.Second, 2 * time.Second},
		{20 * time.Second, 0},
	} {
		t.Run(fmt.Sprint(pause), func(t *testing.T) {
			t.Parallel()
			withLab(t, func(l *lab) {
				all := l.startVoters(5)
				time.Sleep(2 * time.Minute) // simulated: a leader must have led for over a minute to override a recovery
				slow := func(c *Config, _ *awa.Node) { c.List = slowList{c.List.(*store.Store)} }
				i := slices.IndexFunc(all, func(a *labAgent) bool { return a.IsLeader() })
				all[i], all[4] = all[4], all[i] // the leader keeps running
				for _, a := range all[:3] {
					a.stop()
				}
				time.Sleep(pause.recover) // simulated
				all[3].stop()
				all[3].runRecover()
				all[3] = l.start(all[3].name, all[3].addr, all[3].dir, slow)
				time.Sleep(pause.back) // simulated
				for i, a := range all[:3] {
					all[i] = l.start(a.name, a.addr, a.dir, slow)
					time.Sleep(time.Second) // simulated: servers don't boot at the same moment
				}
				time.Sleep(2 * time.Minute) // simulated: all agents must have settled on a history by now
				for i, a := range all {
					a.mustEdit(awa.Create, nodeJSON(i))
				}
				l.waitForSameList()
				l.waitForVoters(5)
				time.Sleep(time.Minute) // simulated: Raft must not stop while the voters change
			})
		})
	}
}
