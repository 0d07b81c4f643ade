package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func (r *Replica) lacksAckedEdit() bool { return r.Acknowledged().Missing.Code == awa.OldList }

func TestAcknowledged_onlyEditsOfClients(t *testing.T) {
	for hops, want := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			r := newFollower(t, &network{replies: map[string][]reply{"10.0.0.1:1": {{id: 7}}}})
			_, _, err := r.Edit(t.Context(), removalEdit(t), hops)
			testaid.NoError(t, err)
			if r.lacksAckedEdit() != want {
				t.Errorf("after %d hops: %+v", hops, r.Acknowledged())
			}
		})
	}
}

// An agent stops waiting for an edit that the voters have lost, whether or not another change has taken its id.
func TestAcknowledged_lostEdit(t *testing.T) {
	for name, ahead := range map[string]uint64{"its id is free": 1, "its id is taken": 0} {
		runLab(t, name, func(t *testing.T, l *lab) {
			voter, follower := l.startTwo()
			l.setIsolated(follower.addr, true)
			for _, a := range []*labAgent{voter, follower} {
				a.acknowledge(a.st.State()+ahead, "the key of a lost edit")
			}
			if !voter.lacksAckedEdit() {
				t.Error("the leader gives up at once")
			}
			began := time.Now()
			l.waitFor("a minute has passed", func() bool { return !follower.lacksAckedEdit() || time.Since(began) > time.Minute })
			if !follower.lacksAckedEdit() {
				t.Error("the follower gives up although it can't ask the leader")
			}
			l.setIsolated(follower.addr, false)
			l.waitFor("nobody waits for the edit", func() bool { return !voter.lacksAckedEdit() && !follower.lacksAckedEdit() })
			if got := follower.Acknowledged().State; got != follower.st.State() {
				t.Errorf("reads must show change %d of %d", got, follower.st.State())
			}
		})
	}
}

func TestAcknowledged_otherHistory(t *testing.T) {
	withLab(t, func(l *lab) {
		_, follower := l.startTwo()
		l.setIsolated(follower.addr, true)
		state := follower.st.State()
		to := follower.st.Meta()
		follower.acknowledge(state+1, "a key")
		to.History.Epoch++
		testaid.NoError(l.t, follower.st.Rebase(state, state, to, "a test"))
		if follower.lacksAckedEdit() {
			l.t.Error("it waits for an edit of the list that it has left")
		}
	})
}
