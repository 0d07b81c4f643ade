// Package availability combines the records of several agents into one report, when it is asked for. Nothing is stored
// or replicated. This package is for the agent only.
//
// A Collector chooses the records, and every agent chooses the same ones. Records.Availability combines them. For each
// node and moment, the other agents that have recorded it are its observers:
//
//  1. An observer that reached the node outweighs all that were cut off from that observer, or switched off.
//  2. The remaining observers reached each other, and so ask each other before they call a node offline. They differ only
//     by their detection times or a wrong clock, so the majority decides. In a tie, the node's own record decides, or
//     without one, the observer with the most downtime.
//  3. Without an observer, the node's own record counts.
//  4. An agent that was cut off, but kept getting answers from outside of its subnets, was up whatever the observers say.
//
// A new node's downtime counts once any record has had it online. Some requests failed if any observer says so.
// An outage is planned if any observer knew of the announcement. For a flapping node, the oldest agent's total counts.
// An outage has the cause that the oldest observer gives, and may be the agents' own line if any observer says so.
// Time that counts as up is also cut off if all who reached the node missed at least half of the running agents.
//
// The records come from the seven oldest agents that answer, and from up to twelve more for the time that those have
// missed. Nobody can fetch the record of an outbound-only agent. An agent makes one report at a time, and in the long
// run rests three times as long as it works.
package availability
