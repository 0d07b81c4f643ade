package awa

import (
	"cmp"
	"fmt"
	"strings"
)

// NotRunning is what a refused connection means.
const NotRunning = "the host answers, its agent is not running"

// AgentDown reports whether the node's machine is up and its agent is not running: the machine
// refuses the connection, and no other agent reaches it either.
func (n NodeStatus) AgentDown() bool {
	return n.Verdict == Offline && n.Cause() == CauseRefused
}

// Failure says why a ping of the node failed: "resolve: no such host". What that means
// comes before it where it is sure.
func (n NodeStatus) Failure() string {
	switch {
	case n.AgentDown():
		return NotRunning + " (" + Refused + ")"
	case n.Stage != StageNone && n.Error != "":
		return string(n.Stage) + ": " + n.Error
	}
	return n.Error
}

// Reason is ReasonOf for readers who know which agent has looked.
func (n NodeStatus) Reason(failure string) string { return n.ReasonOf("this agent", failure) }

// ReasonOf says why the node is not online for the agent of that name, and what others say of it:
// "resolve: no such host, 3 others do not see it either". failure is what Failure says, or better
// words; "" is not known. A verdict that is not one of ours comes before it.
func (n NodeStatus) ReasonOf(agent, failure string) string {
	why := failure
	switch {
	case n.Verdict == Unreachable && n.Asked+n.Told+len(n.SeenBy) == 0:
		return "its agent calls " + agent + ", which can't reach it: " + cmp.Or(why, noReason)
	case n.Verdict == Unreachable:
		return n.seenText() + agent + " does not: " + cmp.Or(why, noReason)
	case n.Told == 1:
		return "1 other does not see it, and " + agent + " did not ask it"
	case n.Told > 1:
		return fmt.Sprintf("%d others do not see it, and %s did not ask it", n.Told, agent)
	case n.Verdict == Offline, n.Verdict == Mismatch, n.Verdict == Unjudged:
		why = cmp.Or(why, noReason)
	case why == "":
		why = cmp.Or(string(n.Verdict), "no status given")
	default:
		why = string(n.Verdict) + ", " + why
	}
	switch {
	case n.Asked == 1:
		why += ", 1 other does not see it either"
	case n.Asked > 1:
		why += fmt.Sprintf(", %d others do not see it either", n.Asked)
	}
	return why
}

// seenText says who sees the node, in front of who does not.
func (n NodeStatus) seenText() string {
	verb := " sees it, "
	if len(n.SeenBy) > 1 {
		verb = " see it, "
	}
	return cmp.Or(Series(n.SeenBy, "and"), "another agent") + verb
}

// Series joins names as a sentence does, with a word before the last: "n1, n2 and n3".
func Series(names []string, word string) string {
	last := len(names) - 1
	if last < 1 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:last], ", ") + " " + word + " " + names[last]
}

const noReason = "no reason given"
