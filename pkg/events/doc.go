// Package events keeps what happened to the nodes of a cluster as one agent saw it (Log, History), and decides what to
// notify (Notifier). This package is for the agent only.
//
// It owns when events are written, how many are kept, which problems are open, and which agent notifies. It leaves
// pings to package watch, and services and their texts to package notify. Nothing of it goes through Raft, and no agent
// sends its events to others.
//
// # Notifications
//
// Notifications follow a state: the open problems. One is a node that is not online, or a health code, as it was
// raised: with the name, address and labels of then. How the cluster is now and what people know of it may differ, and
// a difference that has stood for two sweeps is a change. All changes go into one run, with all that is open after
// them. It waits one sweep more while further nodes change, so that a rack that dies is one message. A problem under
// maintenance is over for people, until the maintenance is.
//
// # Who tells it
//
// The agent on duty: the leader, or without one for a while the online agent with the lowest id. No agent asks another
// one what it has told, because all see the same. An agent takes a change for told once it has stood for a minute while
// the leader answered, and said that it can notify people (awa.Self.Notifies). Until then people may know of it and may
// not (problem.Unsure), and the next agent on duty tells it. So people hear twice of the last minute of a leader that
// died, and nothing is lost with it.
//
// The leader may not know of some problems that people know of, and then another agent tells their end: one that told
// them while there was no leader, or that alone could see them, and of the absence of the leader itself the first agent
// that saw it.
//
// # Invariants
//
//   - The sweeps never wait: Swept and Add only take notes.
//   - Never two runs at once on one agent. A run ends after Timeout, with all its children.
//   - A run that ended with any error told nothing. Its changes are told again, after pauses of 10 s to 5 min.
//   - Log.Add never waits: not for a disk, and not for a reader. An event is on the disk a
//     second later: a crash loses those of its last second.
//   - What can't be written, because the disk is full, waits in memory for a time when it can.
//     Of more than MaxPending events the newest are lost, and their number is logged.
//   - There are at most Most events, and none older than Oldest.
//   - The ids of events count up without gaps, also over restarts. An event whose writing
//     ended with an error may get a place behind later ones, and never two.
//   - Time in which no agent watched is not counted in a share (see Tally).
package events
