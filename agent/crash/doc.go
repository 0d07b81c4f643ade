// Package crash finds out how the agent's previous run ended: with a stop, with a kill, or with its server. It leaves
// the events to package watch and the warning to package diagnosis. This package is for the agent only.
//
// A running agent has a record in its data directory with the boot id, and clears that id when it begins to stop. If
// the next start finds the id,
//
//   - the agent was killed, if the boot is the same or systemd has noted the agent's end in that boot;
//   - otherwise the server crashed or lost power. A restored snapshot of its disk looks the same.
//
// A container shares its server's boot id, so a killed container is a killed agent.
//
// # Invariants
//
//   - A record counts only in the file and on the server for which it was written, so a copy of it means nothing.
//   - A record counts only if both boot ids are known, and if its process was the last to check itself with this awa.db.
//   - A record that can't be replaced is removed. If it can't be removed either, it may be old and doesn't count.
//   - The record is written at the start, at the stop and when a crash is dismissed. An idle agent doesn't write it.
//   - The age of a crash follows the server's uptime, so setting the clock doesn't change it. Only the time in which
//     the server was off during a later reboot comes from the clock.
package crash
