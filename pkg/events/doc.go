// Package events records what one agent saw happen to the nodes of a cluster (Log, History), and decides which
// notifications to send (Notifier). This package is for the agent only.
//
// It owns when events are written, how many are kept, which problems are open, and which agent notifies. It leaves
// pings to package watch, and notification services and their texts to package notify. Events do not go through
// Raft, and agents do not send them to each other.
//
// # Notifications
//
// A Notifier tracks the open problems, which are the problems that users have been notified of. A problem is a node
// that is not online or a health code, with the name, address and labels it had when it was raised. A difference
// between the cluster and the open problems that lasts two sweeps is a change. One run (a call of Receiver.Tell)
// sends all changes and the problems that remain open. It waits one more sweep if further nodes are changing, so
// that a dead rack is one message. Maintenance closes a problem until the maintenance ends.
//
// # Which agent notifies
//
// The agent on duty notifies. That is the leader or, after a while without a leader, the online agent with the
// lowest id. Agents do not ask each other what they sent, because all see the same cluster. An agent assumes that a
// change was sent once it has lasted a minute during which the leader answered and could notify
// (awa.Self.Notifies). Until then the problem is marked Unsure, and the next agent on duty sends the change. If a
// leader dies, its last minute is therefore sent twice and nothing is lost.
//
// The leader may not know some open problems, so another agent announces their end. If a problem was sent while
// there was no leader, or only one agent could see it, the agent that sent it does so. If the problem was the
// leader's own absence, the first other online agent does.
//
// # Invariants
//
//   - Sweeps never block: Swept and Add only update memory.
//   - A Notifier has one run at a time. A Program and all its children are killed after Timeout.
//   - A failed run counts as not sent. Its changes are retried after pauses of 10 s to 5 min.
//   - Log.Add never waits for the disk or a reader. Events are written once a second, so a crash loses the last
//     second.
//   - If the disk is full, events wait in memory. Beyond MaxPending the newest are dropped, and their number is
//     logged.
//   - At most Most events are kept, and none older than Oldest.
//   - Event ids increase without gaps, even across restarts. No event is stored twice.
//   - Time in which the agent was not watching does not count toward uptime.
package events
