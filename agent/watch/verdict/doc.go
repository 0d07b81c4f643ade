// Package verdict decides whether a node is alive. It has no locks, no clock and no network: others collect [Evidence],
// and [Decide] is a pure function of it. No other package chooses a verdict. This package is for the agent only.
//
// # The rules
//
// The first rule that applies decides. An answer or a failure is certain if it has no [Doubt].
//
//	   rule              if                                                              the node is
//	 1 Answers           it has answered this agent during the sweep                     online
//	 2 IsSelf            it is this agent, and nothing else answers at its address       online
//	 3 LosesPackets      it is silent, loses packets, and answered in the last 20 s      online
//	 4 OnlyOthersReach   this agent fails, and another agent reaches it                  unreachable
//	 5 OthersReach       it has no agent, and another agent reaches it                   online
//	 6 OnlyCalls         this agent fails, nobody could be asked, and its agent calls    unreachable
//	 7 NobodyReaches     an agent fails for certain, and none lacked the time to try     offline, or a mismatch
//	 8 ReportedMissing   nobody tried, and the reports of a long list miss it            offline, or as it was
//	 9 ReportedFine      nobody failed, and no report of a long list misses it           online
//	10 NobodyCanTry      no agent that answers is able and allowed to probe it           not checked
//	11 WasAway           it was away at most 30 s ago, or a later sweep has judged it    as it was
//	12 AnsweredEarlier   nobody failed, and it answered this agent at most 30 s ago      online
//	13 NoTime            nothing above applies                                           unjudged
//
// So "I couldn't try" and "I didn't wait" never outrank an agent that did, and only rule 3 lets an older answer stand in
// for an agent's silence. It lasts up to 2 min for a node that is watched by ping, while all opinions get lost.
//
// For a node without an agent, an answer can be a result that package probe reuses. Rule 4 then applies only to its three
// watchers, and only if they fail both before and after the other agent's success.
//
// Another agent's opinion counts until that agent gives a new one, goes away or says that it misses the node, and at most
// for 45 s. An opinion that doesn't arrive thus changes nothing. timing.go has all such times.
package verdict
