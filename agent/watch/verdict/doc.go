// Package verdict decides whether a node is alive. It has no locks, no clock and no network: others collect [Evidence],
// and [Decide] is a pure function of it. No other package chooses a verdict. This package is for the agent only.
//
// # The rules
//
// The first rule that applies decides. An answer or a failure is certain if it has no [Doubt].
//
//	   rule              if                                                              the node is
//	 0 Believed          this agent is outbound-only, and doesn't reach it itself        as its contact says (d)
//	 1 ChecksIn          it is outbound-only, and an agent has heard from it in 20 s     online
//	 2 Answers           it has answered this agent during the sweep                     online
//	 3 IsSelf            it is this agent, and nothing else answers at its address       online
//	 4 LosesPackets      it is silent, loses packets, and answered in the last 20 s      online
//	 5 OnlyOthersReach   this agent fails, and another agent reaches it                  unreachable
//	 6 OthersReach       it has no agent or a closed path (e), and another reaches it    online
//	 7 OnlyCalls         this agent fails, nobody could be asked, and its agent calls    unreachable
//	 8 WitnessAway       it was alive, and the only agent with a way to it is away       not checked
//	 9 NobodyReaches     an agent fails for certain, and none lacked time or means (a)   offline, or a mismatch
//	10 ReportedMissing   nobody tried, and the reports of a long list miss it (b)        offline, or as it was
//	11 ReportedFine      nobody failed, and no report of a long list misses it (b)       online
//	12 NobodyCanTry      no agent that answers is able and allowed to probe it           not checked
//	13 WasAway           it was away at most 30 s ago, or a later sweep has judged it    as it was
//	14 AnsweredEarlier   nobody failed, it answered this agent at most 30 s ago (c)      online
//	15 NoTime            nothing above applies                                           unjudged
//
// (a) An attempt with the doubt ShortWait lacked the time. One with Shortage lacked the means, if it is this agent's own
// or no other agent has an opinion. Neither counts if that agent has failed in this outage, or the node is down already.
//
// (b) For 10 s, this agent's own result outranks the reports: they neither make a node offline that it has just pinged,
// nor one online that it has just found away.
//
// (c) And nothing else speaks against that answer; see Round.IsUndisputed.
//
// (d) It is online if only others reach it, and not checked if no contact answers; see [OfContact].
//
// (e) An administrator has accepted that this agent doesn't reach it. Rule 5 then doesn't apply, provided that the other
// agent passes on the node's ping answer. No agent is asked over such a path, and rule 8 applies while no other answers.
//
// So "I couldn't try" and "I didn't wait" never outrank an agent that did, and only rule 4 lets an older answer stand in
// for an agent's silence. It lasts up to 2 min for a node that is watched by ping, while all opinions get lost. In a
// check, no rule makes such a node online by an answer that is older than Round.AnswerLasts.
//
// For a node without an agent, an answer can be a result that package probe reuses. Rule 5 then applies only to its three
// watchers, and only if they fail both before and after the other agent's success.
//
// An outbound-only node is judged like one without an agent. Its check-in is the answer, and the lack of one is a failure.
// A goodbye ends the check-ins of its process at once.
//
// Another agent's opinion counts until that agent gives a new one, goes away or says that it misses the node, and at most
// for 45 s. An opinion that doesn't arrive thus changes nothing. timing.go has all such times.
//
// # The doubts
//
// [OfError] sets a doubt that an error itself shows, and doubt.go of package watch sets all others.
//
//	doubt         is set if
//	ShortWait     a ping or a question was not started, or had less time than the distance needs
//	              a check hurried a node that is down or under maintenance
//	              a connection was still being set up, a name was not looked up yet, or repeats are under way
//	              an agent had no time for a new node or a node without an agent, and no other is known to reach it
//	Shortage      this agent lacked descriptors, ports or memory for a ping or a question
//	Overload      a ping timed out while this agent was paused or overloaded, during a check of many nodes
//	Loss          the node shows signs of packet loss, and answered in the last 20 s or all opinions got lost too
//	Unconfirmed   too few agents report a node of a long list missing, or this agent's own pings contradict such reports
package verdict
