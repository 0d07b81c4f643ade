package replica

import (
	"log/slog"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/support/testlist"
)

// An agent reports an unlisted agent whose list conflicts with its own.
func TestConditions_OtherLists(t *testing.T) {
	r := newFollower(t, &network{})
	m := r.list.Meta()
	same, _, err := r.list.DigestAt(1)
	testaid.NoError(t, err)
	for name, test := range map[string]struct {
		cluster string
		epoch   uint64
		at      awa.Position
		code    awa.HealthCode
		words   string
	}{
		"a later history": {m.Cluster, m.History.Epoch + 1, awa.Position{}, awa.OtherHistory,
			"the cluster switches to it automatically"},
		"an earlier history": {m.Cluster, m.History.Epoch - 1, awa.Position{}, awa.OtherHistory,
			"it switches automatically"},
		"another one of the same time": {m.Cluster, m.History.Epoch, awa.Position{}, awa.OtherHistory,
			"choose"},
		"another cluster": {"d", 1, awa.Position{}, awa.OtherCluster, "there:1 belongs to another cluster"},
	} {
		t.Run(name, func(t *testing.T) {
			r.receiveRequest("x", "there:1", test.cluster, awa.History{Epoch: test.epoch, ID: "other"}, test.at)
			if !r.hasCondition(test.code, test.words) {
				t.Errorf("it says %v", r.Conditions())
			}
		})
	}
	r.receiveRequest("x", "", m.Cluster, m.History, awa.Position{State: 1, Digest: awa.FirstDigest("x")})
	if !r.hasCondition(awa.Diverged, "the agent x") {
		t.Errorf("of a list that contradicts this one it says %v", r.Conditions())
	}
	r.receiveRequest("x", "", m.Cluster, m.History, awa.Position{State: 1, Digest: same})
	if all := r.Conditions(); len(all) > 0 {
		t.Errorf("of the same list it says %v", all)
	}
}

// A new agent at an address replaces the old one.
func TestAnswered_InPlaceOfAnother(t *testing.T) {
	r := newFollower(t, &network{})
	m := r.list.Meta()
	var self awa.Self
	r.Describe(&self)
	if self.Voters != nil || self.Fork != nil || self.State != 2 {
		t.Errorf("it describes itself as %+v", self)
	}
	for _, addr := range []string{"a:1", "b:1"} {
		r.receiveRequest("of "+addr, addr, "d", m.History, awa.Position{})
	}
	r.RecordAnswer("a:1", awa.Self{UID: "y", Cluster: m.Cluster, History: m.History})
	if r.hasCondition(awa.OtherCluster, "a:1") || !r.hasCondition(awa.OtherCluster, "b:1") {
		t.Errorf("it says %v", r.Conditions())
	}
}

// Another agent's status of an entry shows whether the entry's holder is alive.
func TestProbeResultOf(t *testing.T) {
	r := newFollower(t, &network{})
	entry := r.list.Nodes()[0]
	m := r.list.Meta()
	now := time.Now()
	for name, test := range map[string]struct {
		status awa.NodeStatus
		want   probeResult
	}{
		"it answers": {awa.NodeStatus{Verdict: awa.Online}, probeResult{listedAgentAnswered: true}},
		"others see it": {awa.NodeStatus{Verdict: awa.Unreachable, SeenBy: []string{"n2"}},
			probeResult{listedAgentAnswered: true}},
		"it calls that agent": {awa.NodeStatus{Verdict: awa.Unreachable}, probeResult{}},
		"this agent answers": {awa.NodeStatus{Verdict: awa.Mismatch, Self: &awa.Self{Instance: "this"}},
			probeResult{thisProcessAnswered: true}},
		"it is gone": {awa.NodeStatus{Verdict: awa.Offline, Since: now.Add(-time.Hour)},
			probeResult{silentFor: time.Hour}},
		"it is gone, since when unknown": {awa.NodeStatus{Verdict: awa.Offline}, probeResult{}},
		"another agent answers": {awa.NodeStatus{Verdict: awa.Mismatch, Since: now.Add(-time.Hour), Self: &awa.Self{UID: "x"}},
			probeResult{silentFor: time.Hour}},
		"it answers with another list": {awa.NodeStatus{Verdict: awa.Mismatch, Since: now.Add(-time.Hour),
			Self: &awa.Self{UID: entry.UID}}, probeResult{}},
	} {
		t.Run(name, func(t *testing.T) {
			test.status.Node = entry
			st := awa.ClusterStatus{Cluster: m.Cluster, History: m.History, SweptAt: now, Nodes: []awa.NodeStatus{test.status}}
			if got, ok := r.probeResultOf(st, entry); !ok || got != test.want {
				t.Errorf("it reads %+v, %t", got, ok)
			}
			for what, change := range map[string]func(n *awa.Node, st *awa.ClusterStatus){
				"another node":    func(n *awa.Node, _ *awa.ClusterStatus) { n.ID++ },
				"another agent's": func(n *awa.Node, _ *awa.ClusterStatus) { n.UID = "x" },
				"another address": func(n *awa.Node, _ *awa.ClusterStatus) { n.Port++ },
				"another cluster": func(_ *awa.Node, st *awa.ClusterStatus) { st.Cluster = "d" },
				"another history": func(_ *awa.Node, st *awa.ClusterStatus) { st.History.Epoch++ },
			} {
				entry, st := entry, st
				change(&entry, &st)
				if got, ok := r.probeResultOf(st, entry); ok {
					t.Errorf("%s: it reads %+v", what, got)
				}
			}
		})
	}
}

func TestPeers_prune(t *testing.T) {
	now := time.Now()
	longAgo := now.Add(-peerTTL - 1)
	records := peerSet{
		"listed":    {updated: longAgo, callers: map[string]mismatchedCaller{"gone": {last: longAgo}, "calls": {last: now}}},
		"removed":   {updated: longAgo},
		"new":       {updated: now},
		"new voter": {updated: longAgo, answer: answer{voters: awa.VoterSet{Index: 2, UIDs: []string{"new voter"}}}},
		"old voter": {updated: longAgo, answer: answer{voters: awa.VoterSet{Index: 1, UIDs: []string{"old voter"}}}},
	}
	table := newPeerTable()
	for uid, record := range records {
		table.update(uid, record.updated, func(p *peer) { *p = *record })
	}
	table.prune(now, func(uid string) bool { return uid == "listed" })
	if got := slices.Sorted(maps.Keys(table.all)); !slices.Equal(got, []string{"listed", "new", "new voter"}) {
		t.Errorf("it keeps %q", got)
	}
	if got := table.callers(); len(got) != 1 || !got[0].last.Equal(now) {
		t.Errorf("the callers are %+v", got)
	}
}

func TestPeer_addr(t *testing.T) {
	now := time.Now()
	called := func(ago time.Duration) peer {
		return peer{callers: map[string]mismatchedCaller{"i": {from: awa.Caller{Addr: "b:1"}, last: now.Add(-ago)}}}
	}
	for name, test := range map[string]struct {
		peer   peer
		listed string
		online bool
		want   string
	}{
		"unknown":            {peer{}, "", false, ""},
		"moved":              {peer{otherAddr: "b:1"}, "a:1", false, "b:1"},
		"copied":             {peer{otherAddr: "b:1"}, "a:1", true, "a:1"},
		"about to take over": {peer{pendingListing: pendingListing{addr: "b:1", until: now.Add(1)}}, "", false, "b:1"},
		"did not take over":  {peer{pendingListing: pendingListing{addr: "b:1", until: now}}, "", false, ""},
		"removed and calls":  {called(0), "", false, "b:1"},
		"removed and silent": {called(recentRequest), "", false, ""},
	} {
		if got := test.peer.addr(test.listed, test.online, now); got != test.want {
			t.Errorf("%s: it is at %q", name, got)
		}
	}
}

// Consensus gets an answer only if it comes from the agent that was asked, and from the same history.
func TestVoters_Ask(t *testing.T) {
	answer := func(i int) awa.Self {
		return awa.Self{UID: testlist.UID(i), Cluster: testlist.Cluster, History: testlist.History}
	}
	otherHistory := answer(3)
	otherHistory.History.Epoch++
	peers := &network{pingAnswers: map[string]awa.Self{
		"10.0.0.1:1": answer(1), "10.0.0.1:2": answer(4), "10.0.0.1:3": otherHistory, "10.0.0.1:5": answer(5),
	}}
	r := peers.newReplica(t, newList(t, 5))
	asked := []string{"unknown"}
	for i := range 5 { // 2 has moved away, 3 follows another history, 4 does not answer
		asked = append(asked, testlist.UID(i+1))
	}
	var answered []string
	for _, self := range r.pingAgents(t.Context(), true, asked...) {
		answered = append(answered, self.UID)
	}
	if !slices.Equal(answered, []string{testlist.UID(1), testlist.UID(5)}) {
		t.Errorf("it got the answers of %v", answered)
	}
}

// An agent that can't write its log counts as offline, starting with the first answer that reports the problem.
func TestAgents_FullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		uid := testlist.UID(1)
		r := New(Config{List: testlist.New(t, testlist.Changes(t, 1)), Log: slog.New(slog.DiscardHandler),
			Seen: seenAs(map[string]Seen{uid: {Online: true, For: time.Hour}})})
		for range 2 {
			r.receiveAnswer(awa.Self{UID: uid, Health: []awa.HealthCode{awa.DiskFull}})
			time.Sleep(time.Minute) // simulated
		}
		if a := r.voterCandidates()[uid]; a.Online || a.For != 2*time.Minute {
			t.Errorf("with a full disk it is %+v", a)
		}
		r.receiveAnswer(awa.Self{UID: uid})
		if a := r.voterCandidates()[uid]; !a.Online {
			t.Errorf("with room again it is %+v", a)
		}
	})
}

// answerFrom returns a ping answer in which agent i names a leader and, optionally, the voters.
func answerFrom(i, leader int, voters ...int) awa.Self {
	s := awa.Self{UID: testlist.UID(i), Leader: testlist.UID(leader), Cluster: "c",
		History: testlist.History}
	if len(voters) > 0 {
		s.Voters = &awa.VoterSet{Index: 1, Term: 1}
	}
	for _, v := range voters {
		s.Voters.UIDs = append(s.Voters.UIDs, testlist.UID(v))
	}
	return s
}

func TestLeader_AsOthersSay(t *testing.T) {
	leads := func(i int, index, term uint64, voters ...int) awa.Self {
		s := answerFrom(i, i, voters...)
		s.Voters.Index = index
		s.Voters.Term = term
		return s
	}
	for name, test := range map[string]struct {
		answers []awa.Self
		want    int
	}{
		"the leader alone": {[]awa.Self{answerFrom(1, 1, 1, 2, 3)}, 1},
		"with its voters": {
			[]awa.Self{answerFrom(1, 1, 1, 2, 3), answerFrom(2, 1, 1, 2, 3), answerFrom(3, 1)}, 1},
		"a follower names one":             {[]awa.Self{answerFrom(4, 1)}, 0},
		"a later term":                     {[]awa.Self{leads(2, 1, 2, 1, 2, 3), answerFrom(1, 1, 1, 2, 3), answerFrom(3, 1)}, 2},
		"a founder that was put back":      {[]awa.Self{leads(2, 7, 2, 1, 2, 3), leads(1, 1, 3, 1)}, 2},
		"one that has stepped down":        {[]awa.Self{leads(4, 1, 9, 4), answerFrom(4, 1), answerFrom(1, 1, 1, 2)}, 1},
		"an agent that is not on the list": {[]awa.Self{answerFrom(99, 99, 99)}, 99},
		"a leader without voters": {[]awa.Self{{UID: testlist.UID(1), Leader: testlist.UID(1),
			Voters: &awa.VoterSet{Index: 9}}}, 0},
		"a voter names another leader": {[]awa.Self{answerFrom(2, 1, 1, 2, 3)}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := new(network).newReplica(t, newList(t, 5))
			for _, self := range test.answers {
				r.receiveAnswer(self)
			}
			want := ""
			if test.want > 0 {
				want = testlist.UID(test.want)
			}
			for range 50 { // the result must not depend on the order of map iteration
				if got := r.Leader(); got != want {
					t.Fatalf("the leader is %s, not %s", got, want)
				}
			}
			if v := r.list.Meta().Voters; v.Index != 0 {
				t.Errorf("%+v was kept on disk", v)
			}
		})
	}
}

// Old answers from agents that are now offline do not override the claim of a current leader.
func TestLeader_OthersAway(t *testing.T) {
	seen := map[string]Seen{}
	r := new(network).newReplica(t, newList(t, 5))
	r.cfg.Seen = seenAs(seen)
	for _, self := range []awa.Self{answerFrom(3, 3, 1, 2, 3), answerFrom(2, 3), answerFrom(1, 3)} {
		r.receiveAnswer(self)
	}
	seen[testlist.UID(2)] = Seen{}
	seen[testlist.UID(3)] = Seen{}
	if got := r.Leader(); got != testlist.UID(3) {
		t.Errorf("while nobody else leads the leader is %s", got)
	}
	r.receiveAnswer(answerFrom(1, 1, 1))
	if got := r.Leader(); got != testlist.UID(1) {
		t.Errorf("the leader is %s", got)
	}
}
