// Package availability combines the records of several agents into one report, when it is asked for. Nothing is stored
// or replicated. This package is for the agent only.
//
// A Collector chooses the records, and every agent chooses the same ones. Records.Availability combines them. For each
// node and moment, the other agents that have recorded it are its witnesses:
//
//  1. A witness that reached the node outweighs all that were cut off from that witness.
//  2. The remaining witnesses were in contact, and so ask each other before they call a node offline. They differ only
//     by their detection times or a wrong clock, so the majority decides. In a tie, the node's own record decides, or
//     without one, the witness with the most downtime.
//  3. Without a witness, the node's own record counts.
//
// An outage is planned if any witness knew of the announcement. For a flapping node, the oldest agent's total counts.
package availability
