// Package diagnosis decides what is wrong with a cluster, why, and what to do. Every output prints its findings, and
// none decides a cause or an advice itself, so the terminal, the page and the phone always agree.
//
// The package is pure: it has no state, and uses neither the clock nor the network.
//
//	sweep -> Agent.Conditions -> awa.ClusterStatus -> Diagnose -> select -> Group -> Headline, Why, Advice
//	         (on the agent)                                       (by the output)
//
// [Agent.Conditions] computes the health codes from what only an agent knows. [Diagnose] turns a status into one
// [Finding] for each subject that has a problem. An output selects the findings that it covers, and [Group] merges
// those with one cause, worst first. Words come last.
//
// [PartitionOf] is the one answer to whether an agent may be cut off. Findings, notifications, the count of flaps and
// availability all read it.
//
// For notifications, a [Survey] leaves one finding for each cause, and each cause has a [Policy].
//
// Some health codes are never in a status, because released programs would warn of them: Diagnose derives them from the
// fields of each node. See awa.Derived.
//
// # Invariants
//
//   - Nothing is cut or left out before it is judged. The time of Diagnose and Group is linear in the size of the
//     status, apart from sorting.
//   - A finding blames only what the evidence shows. If two places can be at fault, its advice names both.
//   - Every command in an advice runs as it is printed, and the advice names the server to run it on.
//   - No advice names awa-agent recover, because an agent that is cut off can't know whether the others are running.
//   - Names and the output of local checks are never changed. They are not escaped either: that is up to each output.
//
// To add a cause, give it a row in causes.go, and decide it in nodes.go. Then add a failure to test/causes, whose
// golden file shows it in every output.
package diagnosis
