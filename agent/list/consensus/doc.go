// Package consensus orders edits with Raft. It owns Raft's transport, log, snapshots and state
// machine, and it chooses the voters. Other code defines what an edit means (awa), stores the list and
// the log (List), connects the agents (Config), and delivers committed changes to agents that do not
// vote (replica). This package is for the agent only.
//
// No other package uses hashicorp/raft.
//
// # States
//
// Every agent runs Raft and is in one of these states:
//
//   - dormant: it has no configuration and takes no part in elections. Most agents are dormant, and
//     fetch changes from other agents.
//   - enlisted: the leader sends it a snapshot and the log, but it has no vote yet.
//   - voter: one of at most five.
//   - leader: the voter that a majority elected. It decides edits, and changes the voters one step
//     at a time (see nextStep). It hands over before it shuts down, or if it can't reach a voter that other voters reach.
//   - held: Raft is stopped because another agent runs with the same uid.
//   - disk unwritable: the agent accepts no entries, grants no votes and gives up the leadership
//     until writes succeed again (see Disk).
//   - disk hung: a write has lasted 20 s. The agent's Raft streams fail until the write ends, so the
//     other voters elect a leader without it. A sole voter keeps the lead.
//
// # Invariants
//
//   - An edit is acknowledged only when a majority of the voters, including the leader, has it on
//     disk.
//   - Each list has one writer. Raft is the writer from the leader's first snapshot until the agent
//     drops its log. At other times the agent writes the changes that it fetches.
//   - A change, its node and Raft's applied index are written in one transaction, so replaying the
//     log only adds missing changes.
//   - An agent never votes for a candidate, not even for itself, whose log ends before the newest voters
//     that the agent knows, or before a log that it has dropped as a voter (see mayVote and mayLead).
//   - Every voter change leaves a majority online, and the next change waits until all voters know
//     the previous one.
//   - Meta.Voters is always a committed set, from the agent's own log or from another agent. If it is
//     newer than any set in the log, the agent proposes nothing and drops the log (see rollback.go).
//
// # What a crash leaves behind
//
// Everything is in awa.db. Leaving Raft, switching lists and recovering each take one transaction,
// after which Meta.Index is 0. The next Start does the rest, and is safe to interrupt (see prepare).
package consensus
