package consensus

import (
	"fmt"
	"io"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"are-we-alive/test/support/testaid"
)

// snapshotOf returns the snapshot that a leader would send now.
func snapshotOf(t *testing.T, leader *Consensus) (*raft.InstallSnapshotRequest, io.Reader) {
	t.Helper()
	meta, content, err := (&fsm{list: leader.list}).Open("base")
	testaid.NoError(t, err)
	term, _ := leader.Last()
	sender := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader.uid), Addr: []byte(leader.uid)}
	return &raft.InstallSnapshotRequest{
		RPCHeader: sender, SnapshotVersion: meta.Version, Term: term, Size: meta.Size,
		LastLogIndex: meta.Index, LastLogTerm: meta.Term,
		Configuration: raft.EncodeConfiguration(meta.Configuration), ConfigurationIndex: meta.ConfigurationIndex,
	}, content
}

// mustEditSome makes n edits, and waits until all agents have them.
func (c *cluster) mustEditSome(n int) {
	c.t.Helper()
	state := c.leader().list.State()
	for i := range n {
		c.mustEdit(fmt.Sprint("n", state+uint64(i)))
	}
	c.tickUntil("all have the edits", c.statesAre(state+uint64(n)))
	synctest.Wait()
}

// A snapshot arrives after later entries. The leader has counted these, so they must stay.
func TestSnapshot_late(t *testing.T) {
	for name, test := range map[string]struct {
		isCompacted bool
		laterTerms  uint64
	}{
		"the log has its last entry": {},
		"that entry was compacted":   {isCompacted: true},
		"from the next leader":       {laterTerms: 1},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *cluster) {
				c.tickUntil("all vote", c.votersAre(0, 1, 2))
				leader := c.agents[0]
				voter := c.agents[2]
				req, content := snapshotOf(t, leader)
				req.Term += test.laterTerms
				c.mustEditSome(3)
				if test.isCompacted {
					testaid.NoError(t, voter.run.Load().Snapshot().Error())
				}
				_, before, _ := voter.list.LogBounds()

				var resp raft.InstallSnapshotResponse
				to := raft.ServerID(voter.uid)
				err := leader.run.Load().transport.InstallSnapshot(to, raft.ServerAddress(to), req, &resp, content)
				testaid.NoError(t, err)
				if !resp.Success {
					t.Error("the snapshot was rejected, so the leader would send it forever")
				}
				if _, after, _ := voter.list.LogBounds(); after != before {
					t.Errorf("the log ended with entry %d, and now ends with %d", before, after)
				}
				c.mustEditSome(1)
			})
		})
	}
}

// After a snapshot has replaced a longer log, the voter takes no entries until Raft has restarted. Then it catches up.
func TestSnapshot_replacesLongerLog(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		c.tickUntil("all vote", c.votersAre(0, 1, 2))
		voter := c.agents[2]
		req, content := snapshotOf(t, c.agents[0])
		c.mustEditSome(3)
		voter.run.Load().transport.install(raft.RPC{Command: req, Reader: content, RespChan: make(chan raft.RPCResponse, 1)})
		c.mustEdit("after")
		synctest.Wait()
		if first, last, _ := voter.list.LogBounds(); last != 0 {
			t.Errorf("the voter has appended entries %d to %d after a gap", first, last)
		}
		c.mustEditSome(1)
	})
}
