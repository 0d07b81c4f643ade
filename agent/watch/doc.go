// Package watch pings the nodes of a cluster and decides which are alive. This package is for the agent only.
//
// It owns ping timeouts, retries and concurrency, the verdict for each answer or failure, and the record of what
// happened to each node and when. The caller supplies the network call (Config.Pinger), handles the list state in
// each answer (Config.Heard), and stores what must survive a restart (Memory).
//
// # Sweeps
//
// A sweep pings every node at once (sweep.pingAll), treats the agent's own entry as online, and asks three other
// agents about each node that failed (askOthers). A node is then
//
//   - online: its own agent answered this agent (see also Packet loss);
//   - unreachable: it answered only another agent;
//   - mismatch: something other than its agent answered at its address;
//   - offline: it answered none of the agents that pinged it.
//
// The agent that last reached a node is among the at most 16 that a sweep asks (requests). The server of a silent agent is
// also sent an ICMP echo request, which changes the cause but never the verdict (pingSilent).
//
// # Nodes without an agent
//
// Package probe reaches them, and limits how often one agent tries a port. This package limits how many agents do. A
// node that is watched by its ports, or only from some agents, is assigned to the first three agents that may probe it
// (roster). The others ask those three (inquiry), and turn results of different ages into one status (reachability).
//
// # Packet loss
//
// With heavy loss, many pings of a living node get no answer. So a node with signs of loss stays online until 20 s after
// its last answer to this agent, and its status repeats that answer (ping.weigh). Meanwhile Run pings it four times a
// second (keepFollowingUp). There are signs of loss if
//
//   - two of its last 16 answers came at least 200 ms late, as a resent packet does, and not at the end of a silence, or
//   - package loss blames its link, this agent's link, or the path between them.
//
// To find the first sign soon, Run also pings a node that often for 3 s after a silence begins and after it ends.
//
// Only silence is excused: a refusal, a mismatch and a goodbye count at once. With the default interval, a node with signs
// of loss is thus offline or unreachable within 30 s of falling silent, and any other node in the first sweep. The rule
// doesn't cover nodes that are watched by their ports, or that this agent has not pinged for 20 s.
//
// # Shares
//
// Background sweeps ping every node if the list has at most awa.WatchAllMost agents. In a longer list, an agent
// pings only its share (awa.WatchShare), twice as often, plus suspect nodes (runShare). It learns about the other
// nodes from ping answers, which list the nodes that the answering agent can't reach. The cost per agent therefore
// does not grow with the list, and all agents soon ping a node that one agent reports missing.
//
// A report normally triggers a ping and is not a verdict. If more nodes are reported than an agent may ping, it
// accepts a node as offline (reportedVerdict) on the word of
//
//   - two agents that can't reach the node themselves (awa.Self.NotOnline), or
//   - two agents that each heard this from two others (awa.Self.Hears),
//
// but only while the reported nodes that it did ping fail too. Accepted reports are never passed on, so a false
// rumor ends when its source stops.
//
// # Checks
//
// A check is a sweep that a caller waits for (SweepShared, SweepNamed). It relies on the fresh results (isFresh) of the
// background sweeps in two ways.
//
// It hurries the nodes that are known to be down or under maintenance: their pings and second opinions take less than a
// second. An answer counts as usual. Silence is not recorded, and makes no node offline that wasn't (withholdHurried).
//
// A node for which it has no time gets its known status (useKnown). That is online only if no agent misses the node, and
//
//   - it has answered this process at its present address, or
//   - it is in the shares of two agents that have answered, and have had time to ping it, and no agent calls it ailing.
//
// The other nodes are therefore pinged first (inOrder). A timeout that overload can explain counts as a lack of time,
// unless another agent confirms it (doubtSilence).
//
// # Invariants
//
//   - A fault in this process never makes a node look down. A sweep is repeated if the process was paused (pulse),
//     and its result is not shown if it ran out of descriptors, ports or memory (awa.ErrShortage).
//   - A sweep takes at most 2.2 ping timeouts, however many nodes are dead, and twice that if it is repeated. A
//     share sweep has a second round of pings and takes one more timeout. Thousands of silent nodes take longer if
//     Config.MaxOpen is low. A caller can set a time limit (SweepShared) and gets the results known by then.
//   - A sweep never silently uses an outdated list. If it hears of a newer list, it waits for one ping timeout or a
//     third of its caller's remaining time, and pings the new or changed nodes. If the list does not arrive, it
//     sets Result.Lag.
//   - A sweep leaves no goroutine behind.
//   - Durations use the monotonic clock, and skews use Config.Clock. No ordering depends on the wall clock.
//   - A node's status time changes only when its verdict changes or its agent restarts. It survives restarts of
//     this agent.
//   - A change is reported once (Config.Events), by the first sweep that sees it. Changes of a flapping node are
//     not reported until it settles.
//   - A stopping agent's Goodbye explains its silence, but never determines a verdict. An agent that missed it
//     learns of it with a second opinion. It ends when a new process of that agent answers or calls. Neither an
//     announced stop nor an outage of this agent's own network counts as flapping.
//
// # Crashes
//
// A node's status time is written to Memory shortly after it changes. After a crash in between, the next sweep
// detects the change again and uses its own time.
package watch
