package replica

import (
	"context"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// releasedFounder makes n1 answer pings like a restored founder that runs a released version and has extended its
// log.
type releasedFounder struct {
	Peers
	answer awa.Self
}

// Ping implements Peers.
func (p releasedFounder) Ping(ctx context.Context, addr string, fresh bool) (awa.Self, error) {
	if addr == "10.0.0.1:1" {
		return p.answer, nil
	}
	return p.Peers.Ping(ctx, addr, fresh)
}

// Voters with a leader neither follow nor obey a released agent that claims the only vote.
func TestLab_ReleasedFounderClaimsOnlyVote(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		n1 := all[0]
		m := all[0].st.Meta()
		claim := awa.Self{UID: n1.uid, Instance: "restored", Cluster: m.Cluster, History: m.History, Leader: n1.uid,
			Digest: awa.FirstDigest(m.Cluster), Voters: &awa.VoterSet{Index: 500, UIDs: []string{n1.uid}}}
		n1.stop()
		all[1].stop()
		n2 := l.start("n2", all[1].addr, all[1].dir, func(c *Config, _ *awa.Node) { c.Peers = releasedFounder{c.Peers, claim} })
		for range 20 {
			n2.RecordAnswer(n1.addr, claim)
			time.Sleep(time.Second) // simulated
		}
		n2.mustEdit(awa.Create, nodeJSON(1))
		if voters := n2.Voters(); !slices.Contains(voters, n2.uid) {
			t.Errorf("the voters are %v", voters)
		}
		if n2.AcceptRaft(awa.Caller{UID: n1.uid}) == nil {
			t.Error("its stream is accepted")
		}
	})
}
