package notify

import (
	"cmp"
	"context"
	"time"

	"are-we-alive/pkg/awa"
)

// This file compares which agents reach a channel's service, and decides what a change of that means for its messages.

// unreachedWarnsAfter is how long the service must be unreachable for all agents before they report a health code.
const unreachedWarnsAfter = time.Minute

// retestIfDue tests the service if that is due. Call it after each sweep.
func (n *notifier) retestIfDue(ctx context.Context) {
	if test := n.currentOptions().test; test != nil {
		n.service.runIfDue(ctx, test, n.compareReachability())
	}
}

// compareReachability records since when no agent has reached the service, and reports whether none does. It also ends a
// refusal that is over for a teammate.
func (n *notifier) compareReachability() (nobodyReaches bool) {
	v, known := n.latest()
	if v == nil {
		return false
	}
	t := n.teamIn(v, known)
	if n.refusal.isOverForAMate(t) || n.failedTest.isOverForAMate(t) {
		n.noteAnswer(nil)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	isStuck := t.hasMate(func(c awa.Channel) bool { return c.NoWay && c.State == awa.ChannelSending })
	if isStuck && !n.hadStuckSender { // a teammate has a message, and has just lost the service
		n.service.doubt()
	}
	n.hadStuckSender = isStuck
	isUnreachable := n.service.isUnreachable()
	nobodyReaches = isUnreachable && !t.anotherReaches()
	now := n.agent.Clock()
	switch {
	case nobodyReaches:
		n.unreachedSince = cmp.Or(n.unreachedSince, now)
		n.failedAt = now
		// All agents warn as soon as one does, so that people get one alarm.
		if t.hasMate(func(c awa.Channel) bool { return c.State == awa.ChannelFailing }) {
			n.unreachedSince = now.Add(-unreachedWarnsAfter)
		}
	case !n.unreachedSince.IsZero():
		n.unreachedSince = time.Time{}
		n.failing = channelError{} // the unreachable service explains it
		n.resetBackoff()
		if isUnreachable {
			n.service.noteReachedByOthersAgain()
		}
	}
	return nobodyReaches
}

// retestIfPartitioned tests the service when a partition begins, because this agent may have lost its network. Only send
// calls it.
func (n *notifier) retestIfPartitioned(ctx context.Context) {
	v, _ := n.latest()
	wasPartitioned := n.isPartitioned
	n.isPartitioned = v.Partition.Exists()
	switch {
	case n.isPartitioned == wasPartitioned:
	case wasPartitioned:
		n.clearFailureIfIdle(upToDate) // the partition explains the channel's errors
		if n.service.isUnreachable() {
			n.service.doubt()
		}
	default:
		if test := n.currentOptions().test; test != nil {
			n.service.run(ctx, test)
		}
		n.sendsFrom = n.agent.Clock() // the network may have returned during the test
	}
}

// awaitsNewerView reports whether a view is too old for a message, because the channel is new or its service has just
// become reachable again. The view then lacks what the other agents are sending, and the silent nodes may be about to answer
// too. After a return, all agents take their turns from the start. Only send calls it.
func (n *notifier) awaitsNewerView(v *view, now time.Time) bool {
	hasJustReturned := n.service.sinceReturn() < now.Sub(v.SweptAt)+v.confirmTime()
	if hasJustReturned {
		n.waiting = nil
		n.turnsRestart = true
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.isAboutToSend = hasJustReturned
	return hasJustReturned || v.SweptAt.Before(n.sendsFrom)
}

// AwaitFirstTests waits for the first test of each new channel, or until ctx ends. It doesn't wait for a late connection or
// a slow greeting, so it takes at most about 4 s.
func (d *Dispatcher) AwaitFirstTests(ctx context.Context) {
	const pollEvery = 20 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, lateConnection+10*pollEvery)
	defer cancel()
	for _, n := range d.allNotifiers() {
		for n.currentOptions().test != nil && !n.service.isKnown() {
			select {
			case <-time.After(pollEvery):
			case <-ctx.Done():
				return
			}
		}
	}
}

// goesLast reports whether an agent's turn on a channel comes after all agents that reach the service. One that has begun
// a message keeps its turn, because it will ask them to deliver that.
func goesLast(c awa.Channel) bool { return c.NoWay && c.State != awa.ChannelSending }

// hasMate reports whether the channel of a teammate that has just answered matches.
func (t team) hasMate(matches func(awa.Channel) bool) bool {
	for _, m := range t.mates {
		if m.answered() && matches(m.channel) {
			return true
		}
	}
	return false
}

// anotherReaches reports whether another agent that runs may reach the service.
func (t team) anotherReaches() bool { return t.branchReaches || t.mateReaches() }

func (t team) mateReaches() bool {
	for _, m := range t.mates {
		if m.isRunning() && !m.channel.NoWay {
			return true
		}
	}
	return false
}
