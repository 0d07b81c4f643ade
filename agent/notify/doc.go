// Package notify tells people of the cluster's problems, through notify URLs and the on_event script. This package is
// for the agent only.
//
// It owns when a problem is sent, to whom, and which agent sends it. It leaves causes, advice and their words to
// package diagnosis, and the services to package delivery.
//
// # The rule
//
// One cause, one alarm. If check_awa reports a problem for a minute, a notification is sent, unless a stated rule holds
// it back or NOT_NOTIFIED is active. diagnosis.Survey says which findings are alarms, and hold.go when they are due.
// An alarm is about the nodes that are missing, also if its sender may be cut off (partition.go).
//
// # From a sweep to the phone
//
//	findings ─▶ tracker ─▶ view ─┐
//	ping answers ─▶ team ────────┼─▶ decide ─▶ Message ─▶ Receiver
//	what was sent ─▶ ledger ─────┘
//
// The tracker knows for how long each subject has been in its state. The team is the agents that have a channel. Each
// channel has a ledger with the last message about each subject, which the team's agents fetch from each other.
// decide is a pure function of these and the time: it sends where the view and the ledger differ.
//
// The leader is on duty for a channel that it has, and otherwise the online agent with the lowest id that has it. That
// agent sends at once. Any other agent sends what it still sees unsent some 5 to 25 s later, so a problem that the agent
// on duty can't see is sent too. An alarm is repeated and ended by its sender, or, if that is offline, by the agent on duty.
//
// An agent that can't reach the channel's service goes after all that can (reachability.go). When the service returns, all
// agents wait for a newer sweep, and take their turns from the start (retest.go).
//
// An outbound-only agent comes last, and nobody learns what it has sent. If no other agent with the channel runs, each such
// agent therefore sends for itself, or a few of them for all (branches.go).
//
// # What withholds a message
//
// The conditions, in their order. Those that withhold an alarm return a [Reason], which withheld.go records for notify log.
//
//   - No finding: no probe saw it, a local check has attempts left, or a temporary node has left (package diagnosis).
//   - No alarm of its own: it restates another one, or is beyond the limit of paths (diagnosis/survey.go).
//   - Quiet for all channels: silenced, under maintenance, follows from another problem, or announced (observation.go).
//   - The channel can't send now: its script can't be run, a message is under way, or the sweep is old (notifier.go), or the
//     service has only just returned (retest.go).
//   - No news: the alarm is still open, or the channel's filter leaves it out (decide.go), or it joins the alarm about a
//     line (episodes.go).
//   - Not for this agent: it can't judge, or the sender still runs (decide.go), it is beyond a cut (partition.go), it can't
//     write or reach the service (team.go), or other outbound-only agents speak for it (branches.go).
//   - Too early for an alarm: it is too short, the channel waits longer, or it may be over (hold.go), all servers have
//     rebooted (reboot.go), more websites may follow (websites.go), or a crash waits for its outage's end (crash.go).
//   - Too early for a recovery: it is not stable yet, or more nodes may return (hold.go).
//   - Not its turn: another agent sends first (team.go).
//   - Delivery: the pause after a failure, a full message, or no reminder is due (decide.go), or the channel takes no
//     recoveries (incident.go), or the end is only for scripts (endtext.go).
//
// # Invariants
//
//   - Sweeps never block: AddSweep and AddEvents only update memory.
//   - A channel has one message under way at a time, and never waits for another channel.
//   - An attempt is stored before it is made, and counts as perhaps delivered until one succeeds. So a crash or a
//     failure can repeat a message, but loses neither an alarm nor its end.
//   - Failed messages are tried again after pauses of 10 s to 5 min. Anything new is tried at once.
//   - A message describes the latest sweep. A time or a duration in it was watched by an agent.
package notify
