package verdict

import "time"

// How long evidence counts.
const (
	// LossGrace is how long after its last answer a node with signs of packet loss may be silent and still be online.
	LossGrace = 20 * time.Second
	// CallLasts is how long after its last request an agent counts as running.
	CallLasts = 15 * time.Second
	// CheckInLasts is how long after its last check-in an outbound-only node is online. That is four check-ins, or two
	// attempts after a router has forgotten the connection.
	CheckInLasts = 20 * time.Second
	// PassedOnFor is how long an agent gives others its last result for a node, if it must not or need not probe again.
	PassedOnFor = 10 * time.Second
	// opinionReused is how long background sweeps don't ask again about a node that stays away. Otherwise a dead node
	// would cost each agent several times the pings of a living one.
	opinionReused = 30 * time.Second
	// opinionLasts leaves a few sweeps to renew an opinion. It is limited, so that an overloaded agent can't hide a death.
	opinionLasts = 45 * time.Second
	// justDied is the time after the first missed ping in which another agent's success may predate the node's death.
	justDied = 3 * time.Second
	// outranksReports is how long this agent's own result counts for more than the reports of a long list.
	outranksReports = 10 * time.Second
	// A result is fresh for two intervals of the background sweeps, within these limits.
	minFresh = 30 * time.Second
	maxFresh = 5 * time.Minute
)

// Timing has the settings on which the other times depend.
type Timing struct {
	Watch     time.Duration // between two background sweeps
	ProbeTime time.Duration // of a node without an agent, at most
}

// IsFresh reports whether a result of this age may stand in for a ping for which there is no time.
func (t Timing) IsFresh(age time.Duration) bool {
	return age <= min(max(minFresh, 2*t.Watch), maxFresh)
}
