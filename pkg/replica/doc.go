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
//   - copy: another agent with the same uid answers at its node's address. It reports this and does
//     not vote until that agent is gone.
//
// Being on the list is independent of these states: see StayRegistered and claimBlocked.
//
// # Invariants
//
//   - Every list is a prefix of the leader's. If the digests differ, the follower drops its
//     conflicting changes, after saving them to a file.
//   - An agent returns to an earlier history only if its own was unnecessary or has no leader (see
//     whyFollow). It switches clusters only if it is the only node on its list.
//   - An edit keeps one idempotency key, so it is made only once even if it is sent to several
//     agents.
//   - An edit is refused only if no agent can have made it. Otherwise the error is
//     awa.ErrUnknownOutcome.
//   - An agent makes itself a voter only if it runs on the reinstalled server that had the only
//     vote (see takeLostVote).
//   - An agent that was removed from the list does not register again by itself.
//   - An agent does not take over an entry while another agent answers for it, unless
//     Config.TakeOver is set.
//
// # What a crash leaves behind
//
// This package writes to disk only through List and consensus, and switches lists in one transaction.
// Pings refill the peer table. An interrupted join leaves a prefix of the list, and the agent fetches
// the rest as usual.
package replica
