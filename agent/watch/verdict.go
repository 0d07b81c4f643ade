package watch

import (
	"errors"
	"fmt"
	"time"

	"are-we-alive/pkg/awa"
)

// attempt is the result of one attempt at a ping.
type attempt struct {
	self *awa.Self // who answered; nil when nobody did
	rtt  time.Duration
	end  time.Time
	at   time.Time // end, by Config.Clock

	err   error // nil when it was answered; otherwise:
	stage awa.Stage
	late  bool // it ended because the ping timed out
}

// better returns the attempt that decides a ping: an answer, or else a definite failure. Without either, a shortage
// wins, because one unanswered attempt proves nothing. Otherwise the second attempt wins, because the first may have
// used a dead connection, unless it only hung on its way to the stage that the first reached.
func better(first, second attempt) attempt {
	switch {
	case first.err == nil:
		return first
	case second.err == nil:
		return second
	case first.definite():
		return first
	case second.definite(), errors.Is(second.err, awa.ErrShortage):
		return second
	case errors.Is(first.err, awa.ErrShortage):
		return first
	}
	hungInHandshake := second.stage == awa.StageTLS && first.stage == awa.StageReply
	if second.stage == awa.StageResolve || hungInHandshake {
		return first
	}
	return second
}

// definite reports whether a failure is conclusive.
func (a attempt) definite() bool {
	if code, ok := errors.AsType[awa.Code](a.err); ok {
		return code != awa.ErrShortage
	}
	return !a.late && (a.stage == awa.StageResolve || a.stage == awa.StageConnect)
}

// describeMismatch describes the agent that answered instead of the node, or returns "" if the node itself answered.
// cluster is our cluster id, or "" if we have none yet.
func describeMismatch(node *awa.Node, self *awa.Self, cluster string) (string, awa.Cause) {
	who := self.Name
	switch {
	case self.Cluster != cluster && self.Cluster != "" && cluster != "":
		return fmt.Sprintf("%s (%s)", awa.FromOtherCluster, who), awa.CauseOtherCluster
	case node.IsAgent(self):
		return "", awa.CauseOther
	case self.IsOriginal():
		return "the original program answers there", awa.CauseOtherAgent
	case awa.NameKey(self.Name) == node.Key():
		who += " with another uid"
	}
	if self.Cluster != "" && cluster != "" {
		who += " of this cluster"
	}
	return "another agent answers there: " + who, awa.CauseOtherAgent
}

// excuseSelf marks this agent's own entry online if it was offline. If the agent can't reach its own address, for
// example behind a NAT without hairpinning, Stage and Error keep the failure. A mismatch is not excused.
func (s *sweep) excuseSelf() {
	for i := range s.statuses {
		st := &s.statuses[i]
		isOwn := st.Node.UID == s.ours.UID && st.Node.UID != ""
		if isOwn && st.Verdict == awa.Offline && !st.Since.IsZero() {
			st.Verdict = awa.Online
			st.Self = &s.ours
			st.Checks = s.ours.Checks
		}
	}
}
