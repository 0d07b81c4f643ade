package replica

import (
	"context"
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// Compat: an agent without VoterSet.Since does not report since when its set of voters has been unchanged, and a sole
// voter raises the index of that set by itself. The voters of such an agent can therefore look newer than they are.
// Restoring a snapshot of a whole server can bring back such a build.

// isFalseSoleVoter reports whether a ping answer is from an agent without VoterSet.Since that claims to be the only
// voter, although several voters have a leader. The claim is accepted if the same process was that leader, because it may
// have taken the other votes away.
func (r *Replica) isFalseSoleVoter(self awa.Self) bool {
	voters := self.VoterSet()
	lacksSince := voters.Since == 0
	claimsAlone := slices.Equal(voters.UIDs, []string{self.UID})
	if !lacksSince || !claimsAlone || len(r.list.Meta().Voters.UIDs) < 2 {
		return false
	}
	before := r.peer(self.UID).answer
	hasLed := before.instance == self.Instance && before.leader == self.UID
	return !hasLed && r.Leaderless() <= diagnosis.MaxElectionTime
}

// hasOlderVoters reports whether a calling agent knows only an older set of voters than this agent.
// Compat: an agent without Caller.Voters is pinged. If it doesn't answer, the result is false.
func (r *Replica) hasOlderVoters(from awa.Caller) bool {
	if from.Voters != (awa.VoterMark{}) {
		return r.list.Meta().Voters.Mark().After(from.Voters)
	}
	answers := r.pingAgents(context.Background(), true, from.UID)
	if len(answers) == 0 || answers[0].Voters == nil {
		return false
	}
	// A candidate's log can have newer voters than it reports, so only a leader is compared.
	self := answers[0]
	if self.Leader != self.UID {
		return false
	}
	return r.isFalseSoleVoter(self) || r.list.Meta().Voters.Mark().After(self.VoterSet().Mark())
}
