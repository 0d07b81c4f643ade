package watch

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// attempt is the result of one attempt at a ping.
type attempt struct {
	self *awa.Self // who answered; nil when nobody did
	rtt  time.Duration
	end  time.Time
	at   time.Time // the same by Config.Clock

	err   error // nil when it was answered; otherwise:
	stage awa.Stage
	text  string // the system's own words
	late  bool   // it ended because the ping timed out
}

// explain splits a Pinger's error. Its sentence may hold what a stranger said.
func explain(err error) (awa.Stage, string) {
	if pe, ok := errors.AsType[*awa.PingError](err); ok {
		return pe.Stage, awa.CleanText(pe.Err.Error())
	}
	return awa.StageReply, awa.CleanText(err.Error())
}

// verdictOf returns the verdict that follows from a failed ping. An error with a code
// means that something is there: it failed TLS, or gave an answer that no agent
// of ours sends to a ping. Anything else is silence.
func verdictOf(stage awa.Stage, err error) awa.Verdict {
	code, reason := errors.AsType[awa.Code](err)
	if reason && (stage == awa.StageTLS || code == awa.ErrNoAgent || code == awa.ErrForbidden) {
		return awa.Mismatch
	}
	return awa.Offline
}

// better returns the one of a ping's two attempts that was answered, or otherwise
// the failure that says more: the one that came further, and at the same stage
// the one that is not mere silence. After a connection that broke or fell silent, it says more that no new one
// is accepted. When this agent could not make one of the attempts, the node had only one chance,
// and its silence proves nothing.
func better(first, second attempt) attempt {
	switch {
	case first.err == nil:
		return first
	case second.err == nil:
		return second
	case errors.Is(first.err, awa.ErrShortage):
		if second.definite() {
			return second
		}
		return first
	case errors.Is(second.err, awa.ErrShortage):
		if first.definite() {
			return first
		}
		return second
	case first.broken() && second.definite(): // its agent ended under the first one
		return second
	case (first.broken() || first.late) && second.stage == awa.StageConnect: // the first one had a kept connection
		return second
	case depth(second.stage) > depth(first.stage):
		return second
	case second.stage == first.stage && first.late && !second.late:
		return second
	}
	return first
}

// definite reports whether a failure is an answer, so that there is no need to try again.
func (a attempt) definite() bool {
	_, reason := errors.AsType[awa.Code](a.err)
	return reason || !a.late && (a.stage == awa.StageResolve || a.stage == awa.StageConnect)
}

// broken reports whether a failure is that of a connection which was open and ended.
func (a attempt) broken() bool {
	_, reason := errors.AsType[awa.Code](a.err)
	return !reason && !a.late && (a.stage == awa.StageReply || a.stage == awa.StageTLS)
}

// depth returns the order of the stages.
func depth(s awa.Stage) int {
	return slices.Index([]awa.Stage{awa.StageResolve, awa.StageConnect, awa.StageTLS, awa.StageReply}, s)
}

// stranger says who answered instead of the node, "" when it was the node
// itself. cluster is ours, "" when we are of none yet.
func stranger(node *awa.Node, self *awa.Self, cluster string) string {
	who := self.Name
	if awa.CheckName(who) != nil { // whatever answers there chose it, so it is not shown
		who = "one without a proper name"
	}
	switch {
	case self.Cluster != cluster && self.Cluster != "" && cluster != "":
		return fmt.Sprintf("%s (%s)", awa.FromOtherCluster, who)
	case node.IsAgent(self):
		return ""
	case self.IsOriginal():
		return "the original program answers there"
	case awa.NameKey(self.Name) == node.Key():
		who += " with another uid"
	}
	if self.Cluster == "" || cluster == "" {
		return "another agent answers there: " + who
	}
	return fmt.Sprintf("another agent answers there: %s of this cluster", who)
}

// excuseSelf makes this agent online for itself, because it is running. Where it can't
// reach the address of its own entry, as behind a NAT that does not lead back in, that
// stays as a note in Stage and Error. An answer of another agent there is no silence.
func (s *sweep) excuseSelf() {
	for i := range s.out {
		st := &s.out[i]
		if st.Node.UID == s.ours.UID && st.Node.UID != "" && st.Verdict == awa.Offline && !st.Since.IsZero() {
			st.Verdict, st.Self, st.Checks = awa.Online, &s.ours, s.ours.Checks
		}
	}
}
