// Package replica keeps the node list the same on all agents. It forwards edits to the leader,
// delivers committed changes to every agent (push, sync, join), registers agents on the list, and
// repairs a list that conflicts with other agents' lists. Other code orders edits (consensus), defines
// what they mean (awa), stores the list (List) and connects the agents (Peers). This package is for
// the agent only.
//
// # States
//
// An agent is in one of these states:
//
//   - without a list: it asks its contacts until one sends a list (Join). All other calls fail with
//     awa.ErrNotJoined.
//   - follower: it fetches changes, preferably from the leader. A push is only a hint to fetch.
//   - voter: only Raft writes its list.
//   - diverged: its list conflicts with the leader's or belongs to an earlier history. It saves its
//     conflicting changes to a file and switches lists (reconcile).
//   - copy: another running process with the same uid was seen at its node's address, by at least as many
//     agents as see this process there. It reports this, and neither votes nor takes the node (see clone.go).
//
// Being on the list is independent of these states: see StayRegistered and claimBlocked.
//
// # Invariants
//
//   - A leader decides nothing while it hears of a longer list, newer voters or a later history from
//     any agent, unless that list conflicts with its own or that history must give way (see catchup.go).
//   - No repair runs in a healthy cluster, however slow a disk or link is. A repair that drops changes or log entries
//     first stops the edits, and then checks its reason again.
//   - An agent accepts no Raft stream from an agent whose voters are older than its own.
//   - Every list becomes a prefix of the list of the newest voters' leader. If the digests differ, the
//     other agent drops its conflicting changes, after saving them to a file.
//   - An agent returns to an earlier history only if its own began on a wrong assumption or was abandoned
//     (see history.go). It switches clusters only if it is the only node on its list.
//   - An edit keeps one idempotency key, so it is made only once even if it is sent to several
//     agents.
//   - An edit is refused only if no agent can have made it. Otherwise the error is
//     awa.ErrUnknownOutcome.
//   - An agent makes itself a voter only if it runs on the reinstalled server that had the only
//     vote, or if all voters have lost the log that made them voters (see lostvote.go).
//   - An agent reports a caller as unlisted only if its own list has all of the caller's changes.
//   - An agent that was removed from the list does not register again by itself.
//   - An agent does not take over an entry while another agent answers for it, unless
//     Config.TakeOver is set.
//
// # What can't be decided
//
// Voters that were restored from snapshots decide edits if they are a majority, as far as they know, and hear
// from nobody who knows better. The usual case is a sole voter without a network. Those edits are kept if
// the other side has made none. Otherwise the side with the newer voters wins, and with the same voters the
// restored side wins. The restored side can also win if it gives votes to agents that know no better: its
// voters may then look newer.
//
// # What a crash leaves behind
//
// Apart from the files of leaderperiods.go and clone.go, this package writes to disk only through List and consensus. It
// switches lists in one transaction.
// Pings refill the peer table. An interrupted join leaves a prefix of the list, and the agent fetches
// the rest as usual.
package replica
