package replica

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// All servers are switched off, one after the other, and the last voter does not come back. Each of the others says
// that it is the one that is needed, also the one that had a vote when it was switched off.
func TestLab_LastVoterLost(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.three()
		slices.SortFunc(all, func(a, b *labAgent) int {
			if a.IsLeader() {
				return 1
			}
			return -1
		})
		all[0].stop()
		l.untilVoters(1)
		time.Sleep(time.Second) // of the bubble's clock, for Raft to tell the next one
		_, told := all[1].raft.Last()
		last := all[2].list.Meta().Voters.Index
		all[1].stop()
		all[2].stop()
		if told < last {
			return // Raft closed the stream too early, once in 50 runs: then the one that has the vote is not known
		}
		back := []*labAgent{l.start(all[0].name, all[0].addr, all[0].dir, nil), l.start(all[1].name, all[1].addr, all[1].dir, nil)}
		time.Sleep(20 * time.Second) // of the bubble's clock, for elections that come to nothing
		for _, a := range back {
			_, _, err := a.Edit(l.t.Context(), removal(t), 0)
			want := "the only voter is needed, but no answer from " + all[2].name
			if !errors.Is(err, awa.ErrNoMajority) || !strings.Contains(err.Error(), want) {
				t.Errorf("an edit at %s ends with %v", a.name, err)
			}
		}
	})
}

// One of two servers is lost, which had the vote, and the other one was started again since.
func TestLab_OneOfTwoLost(t *testing.T) {
	inLab(t, func(l *lab) {
		n1, n2 := l.two()
		n1.stop()
		n2.stop()
		n2 = l.start(n2.name, n2.addr, n2.dir, nil)
		_, _, err := n2.Edit(l.t.Context(), removal(t), 0)
		const want = "no agent that answers has a vote. First check whether the network to n1 is cut. If not, bring it back"
		if !errors.Is(err, awa.ErrNoMajority) || !strings.Contains(err.Error(), want) {
			t.Errorf("an edit ends with %v", err)
		}
	})
}

// The server that had the only vote is installed again while another one is away, which may have got a vote since. Both
// that run say that it waits for an edit.
func TestLab_VoterReinstalled(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.only(3)
		n1, n2 := all[0], all[1]
		l.until("n1 is seen", func() bool { return n2.online(n1.uid) })
		n1.stop()
		all[2].stop()
		l.until("n1 is missed", func() bool { return n2.offline(n1.uid) })
		n1 = l.start("n1", n1.addr, "", nil, n2.addr)
		l.until("it says why it waits", func() bool {
			return n1.says(awa.Unlisted, "this agent is not on the list yet: the edit was refused: no agent that answers has a vote")
		})
		l.until("n2 says so", func() bool {
			return n2.says(awa.Unlisted, "n1 at 10.0.0.1:1 takes the place of node n1 as soon as the list can be edited")
		})
	})
}
