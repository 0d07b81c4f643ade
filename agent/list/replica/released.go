package replica

import (
	"context"
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// A snapshot of a whole server also brings back its old program. A released version does not say since when its voters
// are the same, and a sole voter raises their index by itself, so its voters can look newer than they are.

// isFalseSoleVoter reports whether an answer is from a released agent that claims the only vote although several
// voters have a leader. The claim is true if that same process led them and took their votes away.
func (r *Replica) isFalseSoleVoter(self awa.Self) bool {
	voters := self.VoterSet()
	isReleased := voters.Since == 0
	claimsAlone := slices.Equal(voters.UIDs, []string{self.UID})
	if !isReleased || !claimsAlone || len(r.list.Meta().Voters.UIDs) < 2 {
		return false
	}
	before := r.peer(self.UID).answer
	hasLed := before.instance == self.Instance && before.leader == self.UID
	return !hasLed && r.Leaderless() <= diagnosis.MaxElectionTime
}

// hasOlderVoters reports whether the voters of a calling agent are older than ours. A released version does not send
// them, so it is pinged, and gets the benefit of the doubt if it does not answer.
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
