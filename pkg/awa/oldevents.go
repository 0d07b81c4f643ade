package awa

import (
	"strings"
	"time"
)

// This is the only file that reads our own sentences, and it does so only where the field that has the fact is empty:
// in the events that were stored in format 2.

// The prefixes of NodeStatus.Error for each cause. Stored events have them, so they must not change.
const (
	NoSuchHost       = "no such host"
	NoAnswerWithin   = "no answer within "
	Refused          = "connection refused"
	OtherKey         = "the agent there has another key ("
	KeyNotAccepted   = "it does not accept the key of its caller ("
	CallerKeyless    = "the agent there speaks TLS only, and was called without a key"
	CalledKeyless    = "it answers in plain HTTP and not in TLS"
	FromOtherCluster = "an agent of another cluster answers there"
)

// causeInText returns the Cause that a NodeStatus.Error describes.
func causeInText(stage Stage, text string) Cause {
	begins := func(prefix string) bool { return strings.HasPrefix(text, prefix) }
	switch {
	case stage == StageResolve && text == NoSuchHost:
		return CauseNoSuchHost
	case stage == StageResolve && strings.HasSuffix(text, Refused):
		return CauseNameServerDown
	case stage == StageResolve:
		return CauseNameServer
	case stage == StageConnect && (begins(NoAnswerWithin) || text == "no route to host"):
		return CauseNoAnswer
	case stage == StageConnect && text == "network is unreachable":
		return CauseNoNetwork
	case stage == StageConnect && text == Refused:
		return CauseRefused
	case text == PortClosed:
		return CausePortClosed
	case begins(NoAnswerWithin):
		return CauseTimeout
	case begins(OtherKey), begins(KeyNotAccepted):
		return CauseOtherKey
	case begins(CallerKeyless):
		return CauseCallerKeyless
	case begins(CalledKeyless):
		return CauseCalledKeyless
	case stage == StageTLS && strings.Contains(text, "clock"):
		return CauseClock
	case begins(FromOtherCluster):
		return CauseOtherCluster
	case begins("another agent "), begins("the original program "):
		return CauseOtherAgent
	case begins("something answers there that is not"):
		return CauseNotAgent
	}
	return CauseOther
}

// CheckState returns the state of the local check that e raises, or "" for another event.
func (e Event) CheckState() CheckState {
	_, isCheck := e.Code.CheckName()
	if e.State != "" || !isCheck || e.Kind != EventRaised {
		return e.State
	}
	state, _, _ := strings.Cut(e.Why, ":") // an event from before Event.State has it in Why
	return CheckState(state)
}

// Explanation returns the cause of an event for people: Detail if it is set, and otherwise Why. It omits the state of a
// local check; see CheckState.
func (e Event) Explanation() string {
	if e.Detail != "" {
		return e.Detail
	}
	if e.Kind == EventStopped && e.Announced() == StopSignal { // its Why sounds like a crash
		return "its agent was stopped"
	}
	if state := e.CheckState(); state != "" {
		return strings.TrimSpace(strings.TrimPrefix(e.Why, string(state)+":"))
	}
	return e.Why
}

// Maintenance returns the end and the reason of an EventMaintenance; see Event.Until.
func (e Event) Maintenance() (until time.Time, reason string) {
	if !e.Until.IsZero() || e.Reason != "" {
		return e.Until, e.Reason
	}
	end, reason, _ := strings.Cut(strings.TrimPrefix(e.Why, "until "), ": ") // an event from before Until and Reason
	until, _ = time.Parse(time.RFC3339, end)                                 // zero for "it is back online"
	return until, reason
}

// Announced returns the reason that the node's agent gave for the stop or the outage that e reports, or "".
func (e Event) Announced() StopReason {
	// An event from before Event.StopReason has the reason in Why.
	isStop := e.Kind == EventStopped || strings.HasPrefix(e.Why, "its agent was stopped")
	switch {
	case e.StopReason != "" || !isStop:
		return e.StopReason
	case strings.Contains(e.Why, "is rebooting"):
		return StopReboot
	case strings.Contains(e.Why, "is shutting down"):
		return StopShutdown
	case strings.Contains(e.Why, "to start it again"):
		return StopRestart
	case strings.Contains(e.Why, "by systemd"):
		return StopService
	}
	return StopSignal
}

// PingCause returns why the ping of an offline node failed, if e has no Cause. Otherwise it returns CauseOther.
func (e Event) PingCause() Cause {
	switch {
	case e.Cause != "" || e.Verdict != Offline:
		return CauseOther
	case strings.HasPrefix(e.Why, NotRunning):
		return CauseRefused
	case strings.HasSuffix(e.Why, "did not ask it"):
		return CauseNoAnswer
	}
	failure := e.Why // an event from before Event.Cause has only the ping's error
	if i := strings.LastIndex(failure, ", "); i >= 0 && strings.HasSuffix(failure, "see it either") {
		failure = failure[:i]
	}
	stage, text, _ := strings.Cut(failure, ": ")
	return causeInText(Stage(stage), text)
}
