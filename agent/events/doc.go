// Package events records what one agent saw happen to the nodes of a cluster (Log, Recorder), and computes their
// History from that. This package is for the agent only.
//
// It owns when events are written and how many are kept. It leaves pings to package watch, causes to package diagnosis,
// and notifications to package notify. Events do not go through Raft. Package availability combines the records of
// several agents.
//
// After a power cut of the whole site, each agent records the crashes of the others, so a reinstall doesn't lose them.
//
// # Invariants
//
//   - Sweeps never block: Swept and Add only update memory.
//   - Log.Add never waits for the disk or a reader. Events are written once a second, so a crash loses the last
//     second.
//   - If the disk is full, events wait in memory. Beyond MaxPending the newest are dropped, and their number is
//     logged.
//   - At most MaxEvents events are kept. Those older than MaxAge count for nothing, and are deleted in time.
//   - A wrong clock deletes no event. Setting it corrects the recent events' times, the only change to a stored event.
//   - Event ids increase without gaps, even across restarts. No event is stored twice.
//   - Maintenance, and time in which the agent was not watching, count neither as uptime nor as downtime.
//     But an unplanned outage that began before its maintenance counts to its end, and so does a crash in a gap.
//   - A History has no downtime of a new node until that has been online. A Record has it, for package availability.
//   - A History is computed from the events on each call, so it costs nothing until somebody asks.
//
// # How a History is made
//
// A trackSet reads the events into one track for each node. A track has a layer for each independent fact: the verdict,
// announced stops, reported crashes, maintenance and problems. Laying them over each other yields pieces, and a summary
// makes all sums, spans and outages from those. A Reader turns the same pieces into an awa.Record.
package events
