package verdict

import (
	"cmp"

	"are-we-alive/pkg/awa"
)

// Rule names the reason for a verdict. The package's comment has them all.
type Rule string

// The rules. Their values appear in JSON.
const (
	Believed        Rule = "believed"
	ChecksIn        Rule = "checks_in"
	Answers         Rule = "answers"
	IsSelf          Rule = "is_self"
	LosesPackets    Rule = "loses_packets"
	OnlyOthersReach Rule = "only_others_reach"
	OthersReach     Rule = "others_reach"
	OnlyCalls       Rule = "only_calls"
	WitnessAway     Rule = "witness_away"
	NobodyReaches   Rule = "nobody_reaches"
	ReportedMissing Rule = "reported_missing"
	ReportedFine    Rule = "reported_fine"
	NobodyCanTry    Rule = "nobody_can_try"
	WasAway         Rule = "was_away"
	AnsweredEarlier Rule = "answered_earlier"
	NoTime          Rule = "no_time"
)

// Decision is a verdict with its reasons.
type Decision struct {
	Verdict awa.Verdict
	Rule    Rule
	// Basis is the evidence whose details describe the node. It is never nil.
	Basis *Evidence
	// Opinions are those that counted. Report, Call and Echo are from the Round, if they did.
	Opinions     []*Evidence
	Report, Echo *Evidence
	Call         *Call
	// IsNew is set if the sweep has learned something. Only such a decision may be recorded.
	IsNew bool
}

// rules are in the order of the package's comment. Each returns the zero Decision if it doesn't apply.
var rules = []struct {
	name  Rule
	apply func(facts) Decision
}{
	{Believed, facts.believed},
	{ChecksIn, facts.checksIn},
	{Answers, facts.answersNow},
	{IsSelf, facts.isSelf},
	{LosesPackets, facts.losesPackets},
	{OnlyOthersReach, facts.onlyOthersReach},
	{OthersReach, facts.othersReach},
	{OnlyCalls, facts.onlyCalls},
	{WitnessAway, facts.witnessAway},
	{NobodyReaches, facts.nobodyReaches},
	{ReportedMissing, facts.reportedMissing},
	{ReportedFine, facts.reportedFine},
	{NobodyCanTry, facts.nobodyCanTry},
	{WasAway, facts.wasAway},
	{AnsweredEarlier, facts.answeredEarlier},
}

// The bases of the decisions for which there is no attempt.
var (
	noTime    = &Evidence{Error: "no time was left for it"}
	noWatcher = &Evidence{Symptom: awa.CauseNoWatcher, Error: "no agent that watches it answers"}
)

// Decide returns the verdict on a node after a round, which must have been added to the record.
func Decide(r *Record, round *Round, t Timing) Decision {
	for _, rule := range rules {
		if d := rule.apply(facts{r, round, t}); d.Verdict != "" && !round.isOutdated(d) {
			d.Rule = rule.name
			return d
		}
	}
	return Decision{Verdict: awa.Unjudged, Rule: NoTime, Basis: noTime}
}

// facts is all that a rule may look at.
type facts struct {
	*Record
	round  *Round
	timing Timing
}

func online(basis *Evidence) Decision {
	return Decision{Verdict: awa.Online, Basis: basis, IsNew: true}
}

// withOpinions returns a decision that rests on the attempts of several agents.
func (f facts) withOpinions(verdict awa.Verdict, basis *Evidence) Decision {
	return Decision{Verdict: verdict, Basis: basis, Opinions: f.opinions, Report: f.round.Report, Echo: f.round.Echo,
		Call: f.round.Call, IsNew: f.round.has((*Evidence).IsCertain)}
}

// answers reports whether the node has answered this agent during a round, whichever sweep sent the ping.
func (r *Record) answers(round *Round) bool {
	return r.own.IsAnswer() && (round.Own.IsCertain() || r.own.Ended.After(round.Began))
}

// ownFailure returns this agent's failure, or nil. A fresh one still counts if the round's own attempt is in doubt.
func (f facts) ownFailure() *Evidence {
	probes := f.round.Own != nil && f.round.wasTried()
	if probes && f.own.IsFailure() && f.timing.IsFresh(f.round.Began.Sub(f.own.Ended)) {
		return f.own
	}
	return nil
}

// othersAnswer returns the answer that another agent has got, or nil.
func (f facts) othersAnswer() *Evidence {
	if !f.round.wasTried() {
		return nil
	}
	return first(f.opinions, func(e *Evidence) bool {
		isExpiredCheckIn := f.round.IsOutboundOnly && f.round.hasExpired(e)
		return e.IsAnswer() && !isExpiredCheckIn
	})
}

// lacksAttempt reports whether an agent that may reach the node had no time or no means to try.
func (f facts) lacksAttempt() bool {
	return !f.isDown && f.round.has(func(e *Evidence) bool {
		failedBefore := opinionBy(f.opinions, e.By).IsFailure() || (e.By == "" && f.own.IsFailure())
		hasReturnedSince := f.last.Rule == ReportedFine
		lacksMeans := e.Doubt == Shortage && (e.By == "" || len(f.opinions) == 0)
		return (e.Doubt == ShortWait || lacksMeans) && (!failedBefore || hasReturnedSince)
	})
}

// wasNotOnline reports whether the node was not online at the last decision, and has not answered since.
func (f facts) wasNotOnline() bool {
	return f.isDown || (f.last.Verdict == awa.Unreachable && f.hasFailed)
}

func (f facts) believed() (d Decision) {
	if e := f.round.Belief; e != nil {
		return Decision{Verdict: e.Status.Verdict, Basis: e, IsNew: !e.Ended.Before(f.round.Began)}
	}
	return d
}

// checksIn relies on Decide to pass over a check-in that has expired.
func (f facts) checksIn() (d Decision) {
	if f.checkIn != nil {
		return online(f.checkIn)
	}
	return d
}

// answersNow lets a later failure of an overlapping sweep undo an answer only if that sweep came to a verdict.
func (f facts) answersNow() (d Decision) {
	switch {
	case f.answers(f.round):
		return online(f.own)
	case f.round.Own.IsAnswer() && !f.wasNotOnline():
		return online(f.round.Own)
	}
	return d
}

// isSelf covers an agent that can't reach its own address, for example behind a NAT without hairpinning.
func (f facts) isSelf() (d Decision) {
	if own := f.round.Own; f.round.IsSelf && own.IsMiss() && own.Outcome != WrongAgent {
		return online(own)
	}
	return d
}

func (f facts) losesPackets() (d Decision) {
	if own := f.round.Own; own != nil && own.Doubt == Loss && !f.wasNotOnline() {
		return online(f.answer)
	}
	return d
}

// onlyOthersReach needs more of results that differ in age: the other agent's success must lie between two failures of
// this one. Otherwise the node may have just died or returned, and one of the results is outdated.
func (f facts) onlyOthersReach() (d Decision) {
	failure := f.ownFailure()
	if failure == nil || f.othersAnswer() == nil || f.round.NeedNotReach || f.answerPastClosedPath() != nil {
		return d
	}
	attemptBegan := failure.Ended.Add(-failure.Age - f.timing.ProbeTime)
	failedAgain := !f.reachedAt.IsZero() && attemptBegan.After(f.reachedAt)
	if !f.round.AcceptsPings && !failedAgain {
		return d
	}
	return f.withOpinions(awa.Unreachable, failure)
}

// othersReach makes an agent online only if the opinion has its ping answer, because only that shows its health.
func (f facts) othersReach() (d Decision) {
	answer := f.answerPastClosedPath()
	if !f.round.AcceptsPings {
		answer = f.othersAnswer()
	}
	if answer != nil {
		return f.withOpinions(awa.Online, answer)
	}
	return d
}

// answerPastClosedPath returns an opinion with the ping answer of an agent to which the path is closed, or nil.
func (f facts) answerPastClosedPath() *Evidence {
	if !f.round.IsPathClosed || !f.round.wasTried() {
		return nil
	}
	return first(f.opinions, func(e *Evidence) bool { return e.IsAnswer() && e.Self != nil })
}

func (f facts) onlyCalls() (d Decision) {
	hasOpinion := len(f.opinions) > 0 || f.round.Report.IsFailure()
	if failure := f.ownFailure(); failure != nil && f.round.Call != nil && !hasOpinion && f.round.AbsentWitness == "" {
		return f.withOpinions(awa.Unreachable, failure)
	}
	return d
}

// witnessAway takes no failure for a death, because those agents failed while the node was alive too.
func (f facts) witnessAway() (d Decision) {
	if f.round.AbsentWitness == "" || (f.isDown && !f.round.IsPathClosed) {
		return d
	}
	basis := &Evidence{By: f.round.AbsentWitness, Symptom: noWatcher.Symptom, Error: noWatcher.Error}
	return Decision{Verdict: awa.Unjudged, Basis: basis, IsNew: f.round.has((*Evidence).IsCertain) && !f.lacksAttempt()}
}

// nobodyReaches describes a node by the failure of the agent that reached it last, because the
// others may never have had a route to it. For a node with an agent, this applies only if our own ping timed out.
func (f facts) nobodyReaches() (d Decision) {
	basis := cmp.Or(f.ownFailure(), first(f.round.Opinions, (*Evidence).IsFailure))
	if basis == nil || f.othersAnswer() != nil || f.lacksAttempt() {
		return d
	}
	if f.witness != nil && (!f.round.AcceptsPings || basis.Outcome == Silent) {
		basis = cmp.Or(opinionBy(f.opinions, f.witness.By), basis)
	}
	if f.round.HasLeft { // another server may have its address now
		return f.withOpinions(awa.Offline, basis)
	}
	return f.withOpinions(basis.verdict(), basis)
}

// reportedMissing needs only one report to keep a node away.
func (f facts) reportedMissing() (d Decision) {
	report := f.round.Report
	wasJustPinged := f.own != nil && f.round.Began.Sub(f.own.Began) < outranksReports
	switch {
	case !report.IsMiss():
	case f.wasNotOnline():
		return f.last
	case report.IsFailure() && !wasJustPinged:
		return Decision{Verdict: awa.Offline, Basis: report, IsNew: true}
	}
	return d
}

func (f facts) reportedFine() (d Decision) {
	wasJustAway := f.wasNotOnline() && f.round.Began.Sub(f.decidedAt) < outranksReports
	if report := f.round.Report; report.IsAnswer() && !f.round.hasMiss() && !wasJustAway {
		return Decision{Verdict: awa.Online, Basis: report, IsNew: report.Age == 0}
	}
	return d
}

func (f facts) nobodyCanTry() (d Decision) {
	mayTryLater := len(f.opinions) > 0 || f.round.has(func(e *Evidence) bool { return e.Doubt != NoDoubt })
	switch {
	case mayTryLater:
	case f.round.cantPing():
		return Decision{Verdict: awa.Unjudged, Basis: f.round.Own, IsNew: true}
	case f.round.MayNotProbe:
		return Decision{Verdict: awa.Unjudged, Basis: noWatcher, IsNew: true}
	}
	return d
}

func (f facts) wasAway() (d Decision) {
	isOvertaken := f.decidedAt.After(f.round.Began) && f.round.has((*Evidence).IsCertain)
	failedAsExpected := f.round.IsPathClosed && f.hasFailed && f.last.Rule == OthersReach
	if isOvertaken || ((f.wasNotOnline() || failedAsExpected) && f.timing.IsFresh(f.round.Began.Sub(f.decidedAt))) {
		d = f.last
		d.IsNew = false
	}
	return d
}

func (f facts) answeredEarlier() (d Decision) {
	if answer := f.FreshAnswer(f.round.Began, f.timing); answer != nil && f.round.IsUndisputed && !f.round.hasMiss() {
		return Decision{Verdict: awa.Online, Basis: answer}
	}
	return d
}
