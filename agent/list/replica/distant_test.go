package replica

import (
	"context"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testlist"
)

// A distant agent is not offered a vote, because the leader would wait forever for its promotion. An existing voter
// keeps its vote when it answers slowly.
func TestAgents_Distant(t *testing.T) {
	near, distant, voter := testlist.UID(1), testlist.UID(2), testlist.UID(3)
	r := new(network).newReplica(t, newList(t, 3))
	slow := Seen{Online: true, RTT: 700 * time.Millisecond, For: time.Hour}
	r.cfg.Seen = seenAs(map[string]Seen{near: {Online: true, For: time.Hour}, distant: slow, voter: slow})
	if err := r.list.SetVoters(awa.VoterSet{Index: 5, UIDs: []string{voter}}); err != nil {
		t.Fatal(err)
	}
	if all := r.voterCandidates(); !all[near].Online || all[distant].Online || !all[voter].Online {
		t.Errorf("the agents are %+v", all)
	}
}

// lateAnswer is a network on which every ping is answered only after the first timeout (see awa.Overtime).
type lateAnswer struct{ Peers }

func (l lateAnswer) Ping(context.Context, string, bool) (awa.Self, error) { return awa.Self{}, l }
func (lateAnswer) Error() string                                          { return "no answer yet" }
func (lateAnswer) Await(context.Context) (awa.Self, error)                { return awa.Self{Name: "far"}, nil }

func TestPing_Distant(t *testing.T) {
	r := new(network).newReplica(t, newList(t, 1))
	r.cfg.Peers = lateAnswer{}
	if self, err := r.ping(t.Context(), "far:1"); self.Name != "far" || err != nil {
		t.Errorf("the answer is from %q (%v)", self.Name, err)
	}
}
