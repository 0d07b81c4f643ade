//go:build system

package faults

import (
	"slices"
	"time"
)

// truth records what the test did to agents and links, so that messages can be compared with it.
type truth struct {
	faults []fault
}

// fault is a time in which an agent did not run or packets were dropped. Its end is zero while it lasts.
type fault struct {
	span
	kind faultKind
	host *host
	peer *host // the other end of a cut; nil for all hosts
}

type faultKind int

const (
	agentDown faultKind = iota // killed, stopped, frozen or without power
	linkCut
	portClosed // nobody reaches the agent, but it still connects out
)

// begin records the start of a fault, unless it is already active.
func (tr *truth) begin(kind faultKind, h, peer *host) {
	active := func(f fault) bool { return f.to.IsZero() && f.kind == kind && f.host == h && f.peer == peer }
	if !slices.ContainsFunc(tr.faults, active) {
		tr.faults = append(tr.faults, fault{from: time.Now(), kind: kind, host: h, peer: peer})
	}
}

// end records the end of a host's faults of one kind.
func (tr *truth) end(kind faultKind, h *host) {
	for i, f := range tr.faults {
		if f.to.IsZero() && f.kind == kind && f.host == h {
			tr.faults[i].to = time.Now()
		}
	}
}

// down returns the times in which the agent on a host did not run.
func (tr *truth) down(h *host) []span {
	return tr.spans(func(f fault) bool { return f.kind == agentDown && f.host == h })
}

// away returns the times in which the viewer could not get an answer from the agent on a host.
// An agent is away from itself while it is cut off from any other host.
func (tr *truth) away(h, viewer *host) []span {
	return tr.spans(func(f fault) bool {
		switch {
		case f.kind == agentDown, f.kind == portClosed:
			return f.host == h
		case h == viewer:
			return f.host == h || f.peer == h
		}
		return f.separates(h, viewer)
	})
}

// mute returns the times in which the agent on a host could not send to the receiver.
func (tr *truth) mute(h, receiver *host) []span {
	return tr.spans(func(f fault) bool { return f.kind == agentDown && f.host == h || f.separates(h, receiver) })
}

// separates reports whether the fault is a cut between two hosts.
func (f fault) separates(a, b *host) bool {
	cuts := func(near, far *host) bool { return f.host == near && (f.peer == nil || f.peer == far) }
	return f.kind == linkCut && (cuts(a, b) || cuts(b, a))
}

// spans returns the times of the matching faults in order, with overlapping ones joined. An active fault ends now.
func (tr *truth) spans(matches func(fault) bool) []span {
	var all []span
	for _, f := range tr.faults {
		if !matches(f) {
			continue
		}
		if f.to.IsZero() {
			f.to = time.Now()
		}
		last := len(all) - 1
		switch {
		case last < 0 || f.from.After(all[last].to):
			all = append(all, f.span)
		case f.to.After(all[last].to):
			all[last].to = f.to
		}
	}
	return all
}

func (s span) length() time.Duration { return s.to.Sub(s.from) }

// overlaps reports whether two spans have a moment in common.
func (s span) overlaps(other span) bool { return s.from.Before(other.to) && other.from.Before(s.to) }

// within reports whether the other span contains all of s.
func (s span) within(other span) bool { return !s.from.Before(other.from) && !s.to.After(other.to) }

// contains reports whether a moment is in the span.
func (s span) contains(at time.Time) bool { return span{at, at}.within(s) }
