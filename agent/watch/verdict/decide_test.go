package verdict

import (
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

var defaults = Timing{Watch: 5 * time.Second, ProbeTime: 3 * time.Second}

func answer(by string) *Evidence  { return &Evidence{Outcome: Answered, By: by} }
func silence(by string) *Evidence { return doubted(by, NoDoubt) }
func noReply(by string) *Evidence { return &Evidence{By: by} }
func cantPing() *Evidence         { return &Evidence{Symptom: awa.CauseCantPing} }

func doubted(by string, doubt Doubt) *Evidence {
	return &Evidence{Outcome: Silent, Symptom: awa.CauseNoAnswer, By: by, Doubt: doubt}
}

// tried returns a round about a node without an agent.
func tried(own *Evidence, opinions ...*Evidence) Round {
	return Round{Own: own, Opinions: opinions, IsUndisputed: true}
}

func times(count int, round func() Round) (all []Round) {
	for range count {
		all = append(all, round())
	}
	return all
}

// sweeper judges one round every 5 s.
type sweeper struct {
	record Record
	now    time.Time
}

func newSweeper() *sweeper { return &sweeper{now: time.Unix(1e9, 0)} }

func (s *sweeper) judge(round Round) Decision {
	round.Began = s.now
	for _, e := range append([]*Evidence{round.Own, round.Report}, round.Opinions...) {
		if e != nil {
			e.Began = s.now
			e.Ended = s.now.Add(time.Second)
		}
	}
	s.record.Add(&round)
	d := Decide(&s.record, &round, defaults)
	if d.IsNew {
		s.record.Conclude(&round, d)
	}
	s.now = s.now.Add(defaults.Watch)
	return d
}

// story is a series of rounds, with the decision about the last one.
type story struct {
	name    string
	verdict awa.Verdict
	rule    Rule
	rounds  []Round
}

func (s story) decision() (d Decision) {
	sweeps := newSweeper()
	for _, round := range s.rounds {
		d = sweeps.judge(round)
	}
	return d
}

func ofAgent(round Round) Round {
	round.AcceptsPings = true
	return round
}

func stories() []story {
	alive := func() Round { return tried(answer("")) }
	dead := func() Round { return tried(silence(""), silence("n2")) }
	blocked := func() Round { return ofAgent(tried(silence(""), silence("n2"), answer("n3"))) }
	lostOpinion := func() Round { return ofAgent(tried(silence(""), silence("n2"), noReply("n3"))) }
	untried := func() Round { return tried(nil) }
	hasty := func() Round { return tried(doubted("", ShortWait)) }
	assigned := func() Round { return Round{Own: silence(""), Opinions: []*Evidence{answer("n3")}} }
	spare := func() Round {
		return Round{Own: silence(""), Opinions: []*Evidence{answer("n3")}, NeedNotReach: true}
	}
	missed := func() Round { return Round{Report: silence("")} }
	lostWitness := func() Round { return Round{Own: silence(""), AbsentWitness: "n3"} }
	checkIn := func() Round {
		return Round{Own: &Evidence{Outcome: Answered, Self: &awa.Self{Instance: "i1"}}, IsOutboundOnly: true}
	}
	noCheckIn := func() Round { return Round{Own: silence(""), IsOutboundOnly: true, NeedNotReach: true} }
	belief := &Evidence{Outcome: Answered, By: "n2", Status: &awa.NodeStatus{Verdict: awa.Online}}
	stopped := noCheckIn()
	stopped.StoppedInstance = "i1"
	return []story{
		{"a contact's word", awa.Online, Believed, []Round{{Own: silence(""), Belief: belief}}},
		{"a check-in of 20 s", awa.Online, ChecksIn, append([]Round{checkIn()}, times(4, noCheckIn)...)},
		{"a check-in of 25 s", awa.Offline, NobodyReaches, append([]Round{checkIn()}, times(5, noCheckIn)...)},
		{"a goodbye after a check-in", awa.Offline, NobodyReaches, []Round{checkIn(), stopped}},
		{"an answer", awa.Online, Answers, []Round{dead(), {Own: answer(""), Report: silence("")}}},
		{"no hairpinning", awa.Online, IsSelf, []Round{{Own: silence(""), IsSelf: true}}},
		{"a stranger at our address", awa.Mismatch, NobodyReaches, []Round{{Own: &Evidence{Outcome: WrongAgent}, IsSelf: true}}},
		{"a lost packet", awa.Online, LosesPackets, []Round{alive(), tried(doubted("", Loss))}},
		{"a firewall", awa.Unreachable, OnlyOthersReach, []Round{blocked()}},
		{"an opinion doesn't arrive", awa.Unreachable, OnlyOthersReach, []Round{blocked(), lostOpinion()}},
		{"it never arrives again", awa.Offline, NobodyReaches, append([]Round{blocked()}, times(10, lostOpinion)...)},
		{"the witness fails too", awa.Offline, NobodyReaches, []Round{blocked(), tried(silence(""), silence("n3"))}},
		{"a port has failed once", awa.Online, OthersReach, []Round{assigned()}},
		{"a port fails around a success", awa.Unreachable, OnlyOthersReach, times(3, assigned)},
		{"a spare fails in a search", awa.Online, OthersReach, times(3, spare)},
		{"the only witness is away", awa.Unjudged, WitnessAway, []Round{assigned(), lostWitness()}},
		{"it goes after the node has died", awa.Offline, NobodyReaches, []Round{dead(), lostWitness()}},
		{"can't ping a living node", awa.Online, OthersReach, []Round{tried(cantPing(), answer("n2"))}},
		{"can't ping a dead node", awa.Offline, NobodyReaches, []Round{tried(cantPing(), silence("n2"))}},
		{"nobody can ping", awa.Unjudged, NobodyCanTry, []Round{alive(), tried(cantPing(), noReply("n2"))}},
		{"no watcher", awa.Unjudged, NobodyCanTry, []Round{alive(), {IsUndisputed: true, MayNotProbe: true}}},
		{"it calls", awa.Unreachable, OnlyCalls, []Round{{Own: silence(""), Call: &Call{}, AcceptsPings: true}}},
		{"it calls, and a hasty check has asked nobody", awa.Offline, NobodyReaches,
			[]Round{dead(), hasty(), {Own: silence(""), Call: &Call{}, AcceptsPings: true, ReusesOpinions: true}}},
		{"a death", awa.Offline, NobodyReaches, []Round{alive(), dead()}},
		{"a death without witnesses", awa.Offline, NobodyReaches, []Round{alive(), tried(silence(""), noReply("n2"))}},
		{"overload, confirmed", awa.Offline, NobodyReaches, []Round{alive(), tried(doubted("", Overload), silence("n2"))}},
		{"overload", awa.Unjudged, NoTime, []Round{alive(), tried(doubted("", Overload))}},
		{"haste", awa.Unjudged, NoTime, []Round{alive(), hasty()}},
		{"haste with the opinions", awa.Unjudged, NoTime, []Round{alive(), tried(silence(""), doubted("n3", ShortWait))}},
		{"a shortage, and another agent fails", awa.Unjudged, NoTime,
			[]Round{alive(), tried(&Evidence{Doubt: Shortage}, silence("n2"))}},
		{"haste is not recorded", awa.Online, AnsweredEarlier, []Round{alive(), hasty(), untried()}},
		{"haste with a dead node", awa.Offline, NobodyReaches, []Round{dead(), hasty()}},
		{"a spare failed in an earlier outage", awa.Online, OthersReach,
			[]Round{dead(), spare(), {Opinions: []*Evidence{answer("n3")}, NeedNotReach: true}, assigned()}},
		{"reports miss it", awa.Offline, ReportedMissing, []Round{missed()}},
		{"reports miss what has just answered", awa.Unjudged, NoTime, []Round{alive(), missed()}},
		{"a rumor", awa.Unjudged, NoTime, []Round{{Report: doubted("", Unconfirmed)}}},
		{"no report misses it", awa.Online, ReportedFine, []Round{{Report: answer("")}}},
		{"no time for a node that reports have brought back", awa.Unjudged, NoTime,
			[]Round{dead(), untried(), {Report: answer("")}, tried(doubted("", ShortWait), silence("n2"))}},
		{"reports lag behind a death", awa.Offline, WasAway, []Round{dead(), {Report: answer("")}}},
		{"no time for a dead node", awa.Offline, WasAway, []Round{dead(), untried()}},
		{"an answer of 30 s", awa.Online, AnsweredEarlier, append([]Round{alive()}, times(6, untried)...)},
		{"an answer of 35 s", awa.Unjudged, NoTime, append([]Round{alive()}, times(7, untried)...)},
		{"a disputed answer", awa.Unjudged, NoTime, []Round{alive(), {}}},
	}
}

func TestDecide(t *testing.T) {
	for _, s := range stories() {
		if d := s.decision(); d.Verdict != s.verdict || d.Rule != s.rule {
			t.Errorf("%s: Decide = %s by %s, want %s by %s", s.name, d.Verdict, d.Rule, s.verdict, s.rule)
		}
	}
}

// A rule without which no verdict changes should be deleted.
func TestDecide_needsEveryRule(t *testing.T) {
	all := rules
	t.Cleanup(func() { rules = all })
	for i, rule := range all {
		rules = slices.Delete(slices.Clone(all), i, i+1)
		if !slices.ContainsFunc(stories(), func(s story) bool { return s.decision().Verdict != s.verdict }) {
			t.Errorf("without the rule %s all stories have their verdicts, want one that differs", rule.name)
		}
	}
}

func TestExcuses_endsWithin30Seconds(t *testing.T) {
	s := newSweeper()
	died := s.now
	for d := s.judge(tried(answer(""))); d.Verdict != awa.Offline; {
		own := silence("")
		own.Ended = s.now.Add(time.Second)
		if own.Ended.Sub(died) > 30*time.Second {
			t.Fatalf("a node with signs of loss is %s 30 s after its last answer, want offline", d.Verdict)
		}
		if s.record.Excuses(own) {
			own.Doubt = Loss
		}
		d = s.judge(tried(own))
	}
}

// Sweeps overlap, and the one that began first can end last.
func TestDecide_overtakenSweep(t *testing.T) {
	for name, test := range map[string]struct{ later, earlier Round }{
		"it couldn't ping":                     {tried(answer("")), tried(cantPing())},
		"the later one was too hasty to judge": {tried(silence(""), doubted("n3", ShortWait)), tried(answer(""))},
		"it got an answer":                     {Round{Own: silence(""), Opinions: []*Evidence{answer("n3")}}, tried(answer(""))},
		"only it had time to ask the witness": {
			tried(nil, silence("n2"), doubted("n3", ShortWait)), tried(nil, silence("n2"), answer("n3")),
		},
	} {
		s := newSweeper()
		s.judge(test.later)
		s.now = s.now.Add(-2 * defaults.Watch)
		if d := s.judge(test.earlier); d.Verdict != awa.Online {
			t.Errorf("%s: Decide = %s by %s, want online", name, d.Verdict, d.Rule)
		}
	}
}

func TestDecide_earlierAnswerRevivesNoNode(t *testing.T) {
	for _, earlier := range []Round{tried(answer("")), tried(silence(""), answer("n3"))} {
		s := newSweeper()
		s.judge(tried(silence(""), silence("n2")))
		s.now = s.now.Add(-2 * defaults.Watch)
		if d := s.judge(earlier); d.Verdict != awa.Offline {
			t.Errorf("Decide = %s by %s, want offline, as in the later sweep", d.Verdict, d.Rule)
		}
	}
}

// A spare that asks itself has its answer both in the round and in the record.
func TestExplain_showsAnAgentsAnswerOnce(t *testing.T) {
	s := newSweeper()
	d := s.judge(tried(answer("")))
	round := tried(new(*d.Basis))
	if got := Explain(&s.record, &round, d, "n1", s.now).Evidence; len(got) != 1 {
		t.Errorf("Explain has the evidence %+v, want one answer", got)
	}
}

// A server that boots misses one ping, and then answers the agent that is asked. Only a further ping tests the path.
func TestRecord_FailedAfterOthersReached(t *testing.T) {
	blocked := func() Round { return ofAgent(tried(silence(""), answer("n2"))) }
	s := newSweeper()
	s.judge(ofAgent(tried(silence(""), silence("n2"))))
	for _, step := range []struct {
		name  string
		round Round
		want  bool
	}{
		{"the first answer to n2", blocked(), false},
		{"an outdated report", ofAgent(Round{Report: silence("")}), false},
		{"a ping without time", ofAgent(tried(doubted("", ShortWait), answer("n2"))), false},
		{"another failure", blocked(), true},
		{"an answer", ofAgent(tried(answer(""))), false},
	} {
		s.judge(step.round)
		if got := s.record.FailedAfterOthersReached(); got != step.want {
			t.Errorf("after %s: got %t, want %t", step.name, got, step.want)
		}
	}
}
