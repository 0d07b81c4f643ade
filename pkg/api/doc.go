// Package api is the client of the agents' HTTP interface; agent/server answers it.
// Other programs can use this package: its exported names keep working.
//
// # Limits
//
// Without a key, anything can answer at an address. So each kind of answer has a size limit (Bound), at which reading
// stops and the connection is closed. Every call ends with its context, and after MaxTime at the latest.
// An answer is measured before it is decoded. It is refused if an array has more elements than a full list
// (awa.MaxRead), or if its elements would take more memory than a valid answer of its size needs.
// A call returns at most MaxChanges changes; ask again for more.
//
// # Checks
//
// Every answer passes the checks of pkg/awa before it is returned (Self.Check, ClusterStatus.Check, CheckOpinions,
// ChangeSet.Check, Edit.CheckOutcome), and its sentences pass awa.CleanText. So names and texts are safe to print.
// Any other answer is an *awa.PingError with awa.StageReply and awa.ErrNoAgent: a mismatch of that node alone.
package api
