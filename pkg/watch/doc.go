// Package watch pings the nodes of a cluster and concludes who is alive. This package is for
// the agent only.
//
// It owns how a ping is made (its time, its second attempt, how many at once), what is
// concluded from an answer or a failure, and the memory of what happened to each node and
// when. Others supply the call over the network (Pinger), read what an answer says of the
// node lists (Heard), and keep what must survive a restart (Memory).
//
// # A sweep
//
// A sweep pings every node at once (sweep.pingAll, sweep.ping), excuses the agent's own
// entry, and asks three other agents about each node that failed (askOthers). Then a node
// is
//
//   - online: it answered this agent, as itself;
//   - unreachable: it answered another agent;
//   - mismatch: something answered at its address, and was not its agent;
//   - offline: it answered nobody who was asked.
//
// # A share
//
// In the background an agent sweeps a list of up to awa.WatchAllMost nodes like that. Of a
// longer one it pings its share (awa.WatchShare), twice as often, and the nodes that it has reason
// to look at (runShare). It learns the status of the other nodes from the agents that it pings, whose answers
// say which nodes they miss. So the cost of an agent does not grow with the list, and a node that
// one agent misses is soon pinged by all. Another agent's report leads to a ping and is never a
// verdict, except when more nodes are missed than an agent may ping. Then (told) it believes
//
//   - two agents that miss a node themselves (awa.Self.Sees), or
//   - two agents each of which has heard that from two others (awa.Self.Hears), and
//   - only as long as the missed nodes that it did ping were silent to it too.
//
// Accepted reports are never passed on, so a false rumor ends when its source does.
//
// # Invariants
//
//   - A fault in this process never makes a node look down. A sweep during which it
//     was paused (pulse) is repeated, and one that lacked descriptors, ports or memory
//     (awa.ErrShortage) says nothing of any node.
//   - A sweep takes at most 2.2 times the time of one ping, however many nodes are dead,
//     and twice that when it was repeated. One of a share pings a second time after
//     the first, and takes one more. Thousands of silent nodes take longer where fewer
//     pings may be under way. A caller that can't wait says so (Shared), and gets what is known by then.
//   - No node is judged by an old list without a word. A sweep that hears of a newer one waits for it, for the
//     time of one ping at most or a third of its caller's time left, and pings what is new or changed there. If the
//     list does not come, Result.Lag says so.
//   - No goroutine of a sweep is left when it returns.
//   - Spans are measured by the monotonic clock, and skews by Config.Clock. Nothing is
//     ordered by a clock that a person can set.
//   - A node's status time moves only when its verdict changes or its agent was
//     restarted, also over restarts of this agent.
//   - A change is reported once (Config.Events), by whichever sweep sees it first. Of a node
//     that is flapping it is not, until that has settled.
//   - What an agent says when it is stopped (Goodbye) explains a silence, and is never a
//     verdict.
//
// # What a crash leaves behind
//
// Memory has each node's status time, written a moment after it changed. After
// a crash in that moment the next sweep finds the change again, and dates it to itself.
package watch
