package notify

import (
	"time"

	"are-we-alive/pkg/awa"
)

// Reason is a rule that withholds an alarm. Its values are stored, and are in the output of notify log.
type Reason string

// The reasons, in the order in which they are tried. But a filter that never selects the node comes first.
const (
	Silenced    Reason = "silenced"    // by a silence of Why.Node
	Maintenance Reason = "maintenance" // of the problem's node, or of the other end of its path
	Follows     Reason = "follows"     // from the state of Why.Node
	Planned     Reason = "planned"     // its agent has announced a reboot or a restart
	AlarmOpen   Reason = "alarm_open"  // the alarm about an earlier problem of the subject has not ended
	Filter      Reason = "filter"      // the channel's labels or severity leave it out
	Unusable    Reason = "unusable"    // the script can't be run
	After       Reason = "after"       // it has not lasted as long as the channel's setting demands
	TooShort    Reason = "too_short"   // it has not lasted as long as any alarm demands
	NextCheck   Reason = "next_check"  // another sweep or probe must confirm it
	Booting     Reason = "booting"     // this agent's server has just rebooted, and the others may still be booting
	// MoreWebsites is for a warning that has just been sent about other websites.
	MoreWebsites Reason = "more_websites"
	// Due is for an alarm that no rule withholds. It waits for a busy channel, or for the agent whose turn it is.
	Due Reason = "due"
	// Told is not a reason: the channel has got the alarm, or the log of attempts says why not.
	Told Reason = "told"
)

// isBrief reports whether a reason ends within about a minute.
func (r Reason) isBrief() bool { return r == TooShort || r == NextCheck || r == Due }

// Why is a Reason with its details. The zero value withholds nothing.
type Why struct {
	Reason Reason `json:"reason"`
	Node   string `json:"node,omitempty"`
	// DueAt is when the reason ends by itself, or zero if that is unknown.
	DueAt time.Time `json:"due_at,omitzero"`
	// WaitS is for how many seconds After and TooShort need to see the problem, and SeenS for how many they have.
	WaitS int64 `json:"wait_s,omitempty"`
	SeenS int64 `json:"seen_s,omitempty"`
	// Error is that of Unusable.
	Error string `json:"error,omitempty"`
}

func (w Why) withholds() bool { return w.Reason != "" }

// waitFor returns After or TooShort for a problem that must be seen for a time, and has been from began to seenAt.
func waitFor(reason Reason, hold time.Duration, began, seenAt time.Time) Why {
	seen := max(0, seenAt.Sub(began))
	return Why{Reason: reason, DueAt: began.Add(hold), WaitS: int64(hold / time.Second), SeenS: int64(seen / time.Second)}
}

// whyNoAlarm returns why the channel has no alarm about the present finding of a subject. unusable is the error of
// Receiver.Check, or "".
func (s situation) whyNoAlarm(key subject, unusable string) Why {
	c, _ := s.compare(key)
	quiet := whyQuiet(c.finding)
	if node := s.view.MaintainedNode(key); quiet.Reason == Maintenance && node != key.Name {
		quiet.Node = node
	}
	switch {
	case s.hasTold(c):
		return Why{Reason: Told}
	case quiet.withholds() && c.barredBy == Filter && !s.routesSelect(c, awa.SeverityCritical): // whatever becomes of it
		return Why{Reason: Filter}
	case quiet.withholds():
		return quiet
	case c.barredBy != "":
		return Why{Reason: c.barredBy}
	case !s.isAlarming(c): // it is milder than the open alarm
		return Why{Reason: AlarmOpen}
	case unusable != "":
		return Why{Reason: Unusable, Error: unusable}
	}
	switch wait := s.whyAlarmWaits(c); {
	case wait.withholds():
		return wait
	case s.isOldRefusal(c):
		return Why{Reason: NextCheck}
	}
	return Why{Reason: Due}
}

// hasTold reports whether the channel has got a message about a subject's present problem, or one was attempted.
func (s situation) hasTold(c change) bool {
	last := s.ledger.last(c.subject)
	_, wasTried := s.ledger.attempted[c.subject]
	switch {
	case c.hasOccurrence():
		return wasTried || !s.isUnsent(c)
	case last.state() == maintained: // that has ended its alarm
		return c.state == maintained
	}
	return last.isAlarm() && (c.finding.IsFlapping() || !s.beganAfter(c, last))
}
