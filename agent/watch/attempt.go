package watch

import (
	"errors"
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
	isCut bool // the ping had less than its full time
	// wasProgressing is set if its new connection was still making progress, and the sweep could not wait for it.
	wasProgressing bool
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
