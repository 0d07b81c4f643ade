package notify

import (
	"time"

	"are-we-alive/pkg/awa"
)

// Unattended upgrades reboot servers together, so the first one back has missed the goodbyes of the others. Its VPN may be
// late too. After an announced reboot, an agent therefore holds its alarms about the agents that it has not reached yet.

// bootGrace is the longest time for which it does.
const bootGrace = 5 * time.Minute

// ownReboot is what this agent has learned since its server's announced reboot. The zero ownReboot holds no alarm. It is
// never modified.
type ownReboot struct {
	stoppedAt time.Time // when the agent's previous process ended
	backAt    time.Time // when the first sweep ended
	// reached has the ids of the nodes at whose address anything has answered since.
	reached map[uint64]bool
}

// next returns the reboot after a sweep. It is over once an agent answers that has run throughout, because that agent
// passes on the goodbyes.
func (r ownReboot) next(v *view) ownReboot {
	if v.Now.Sub(r.backAt) >= bootGrace {
		return ownReboot{}
	}
	before := r.reached
	r.reached = map[uint64]bool{}
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Node.AcceptsCalls() && hasAnswered(n) && uptimeOf(n.Self) > v.Now.Sub(r.stoppedAt) {
			return ownReboot{}
		}
		r.reached[n.Node.ID] = before[n.Node.ID] || n.Verdict == awa.Online || n.Verdict == awa.Mismatch
	}
	return r
}

func uptimeOf(self *awa.Self) time.Duration {
	return time.Duration(self.Time-self.Started) * time.Second
}

// awaitsBoot reports whether an alarm waits because it is about an agent that may still be booting.
func (s situation) awaitsBoot(c change) bool {
	n, reboot := s.view.Node(c.Name), s.view.reboot
	isAgent := c.Node != 0 && n != nil && n.Node.UID != ""
	return isAgent && !reboot.backAt.IsZero() && !reboot.reached[c.Node]
}
