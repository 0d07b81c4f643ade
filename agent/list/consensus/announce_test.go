package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// applyUnwatched has the leader make an edit that no caller waits for.
func (c *cluster) applyUnwatched() {
	c.t.Helper()
	edit, err := encodeCommand(awa.Edit{Action: awa.Create, Data: []byte(`{"name":"x","host":"h","port":1}`), Key: "x"})
	testaid.NoError(c.t, err)
	c.leader().run.Load().Apply(edit, 0)
}

func TestAnnounce_editShowsOnAllVotersAtOnce(t *testing.T) {
	for name, edit := range map[string]func(*cluster){
		"its caller waits":    func(c *cluster) { c.mustEdit("x") },
		"its caller has gone": (*cluster).applyUnwatched,
	} {
		t.Run(name, func(t *testing.T) {
			withCalmLeader(t, 5, func(t *testing.T, c *cluster) {
				edit(c)
				synctest.Wait()
				if !c.statesAre(1)() {
					t.Error("a voter lacks the edit")
				}
			})
		})
	}
}

func TestAnnounce_newVotersShowAtOnce(t *testing.T) {
	withCalmLeader(t, 3, func(t *testing.T, c *cluster) {
		leader := c.agents[0]
		index := leader.list.Meta().Voters.Index
		_, err := applyStep(leader.run.Load().Raft, step{kind: demote, uid: c.agents[2].uid}, index, time.Second)
		testaid.NoError(t, err)
		synctest.Wait()
		for i, st := range c.lists {
			if got := st.Meta().Voters.UIDs; len(got) != 2 {
				t.Errorf("agent %d has the voters %v, want two", i, got)
			}
		}
	})
}

func TestAnnounce_restartedVoterLearnsWhatIsCommitted(t *testing.T) {
	withCalmLeader(t, 3, func(t *testing.T, c *cluster) {
		for range 10 {
			committed := c.agents[0].run.Load().CommitIndex()
			testaid.NoError(t, c.agents[1].Restart(func() error { return nil }))
			time.Sleep(time.Second) // simulated
			if got := c.agents[1].run.Load().CommitIndex(); got < committed {
				t.Fatalf("after a second it knows of %d committed entries, want %d", got, committed)
			}
		}
	})
}
