// Package sim is a cluster on a simulated clock, for the tests of verdicts and notifications.
//
// Its agents have the real watcher, probers, memory of names, loss meter, diagnosis, report and notifier. The network, the
// clock and the disk are models, and so are the things that an agent only reads: the node list, the leader, the results
// of local checks and the note of a crash.
//
// # Stories
//
// A test calls [Run], and tells a story with the methods of [World]. The agents are n1, n2 and so on, the nodes that are
// watched by a port t1, t2, those that are watched by ping p1, p2, and the websites w1, w2. If the test fails, it prints
// the story as Go code that can be pasted into a test. The seed fixes the lost packets and the pauses between sweeps, but
// not the order in which goroutines run.
//
// # The judge
//
// [World.Judge] compares every verdict and every message with what really happened. It calls no rule of the product:
// it has only the history of the world (truth.go), and the limits that the documents state (limits.go). To check
// that nothing goes untold, it also reads what an administrator could: the problems of check_awa, and NOT_NOTIFIED.
// The first wrong word fails a story, unless the story counts its lapses (judge_lapses.go).
package sim
