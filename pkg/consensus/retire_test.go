package consensus

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/awatest/testlist"
	"are-we-alive/pkg/store"
)

// founded opens a list on which the first agent of a cluster has begun Raft's log, and returns Raft's directory too.
func founded(t *testing.T) (st *store.Store, dir string) {
	t.Helper()
	st, dir = testlist.Open(t), t.TempDir()
	testaid.NoError(t, Bootstrap(st, dir))
	return st, dir
}

// newTestConsensus makes the consensus of an agent that reaches nobody.
func newTestConsensus(t *testing.T, st *store.Store, dir string) *Consensus {
	t.Helper()
	return New(Config{
		List: st, Peers: answers{}, Dir: dir, Name: func(uid string) string { return uid },
		Log:    slog.New(slog.DiscardHandler),
		Timing: Timing{Heartbeat: 100 * time.Millisecond, Commit: 10 * time.Millisecond},
	})
}

func start(t *testing.T, c *Consensus) {
	t.Helper()
	testaid.NoError(t, c.Start())
}

func stop(t *testing.T, c *Consensus) {
	t.Helper()
	testaid.NoError(t, c.Stop(10*time.Second))
}

// twoVoters bootstraps a list and makes another agent its second voter, which never
// answers. It returns the index of that configuration.
func twoVoters(t *testing.T, st *store.Store, c *Consensus) uint64 {
	t.Helper()
	testaid.NoError(t, Bootstrap(st, c.cfg.Dir))
	start(t, c)
	testaid.Eventually(t, "the founder leads", c.IsLeader)
	f := c.running().AddVoter("other", "other", 0, time.Second)
	testaid.NoError(t, f.Error()) // raft asks only the old majority
	testaid.Eventually(t, "it leads no more", func() bool { return !c.IsLeader() })
	return f.Index()
}

// A voter that is demoted and then removed may never hear that the first was agreed on. It must
// not name itself as a voter for ever.
func TestRetire_Demoted(t *testing.T) {
	st := testlist.Open(t)
	c := newTestConsensus(t, st, t.TempDir())
	twoVoters(t, st, c)
	last, term := c.lastIndex()+1, c.Term()
	stop(t, c)
	demoted := raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{
		{ID: "other", Address: "other"}, {Suffrage: raft.Nonvoter, ID: raft.ServerID(c.uid), Address: raft.ServerAddress(c.uid)},
	}})
	entry := encodeLog(&raft.Log{Index: last, Term: term, Type: raft.LogConfiguration, Data: demoted})
	testaid.NoError(t, st.AppendLog(last, [][]byte{entry}))
	start(t, c)
	defer stop(t, c)
	if v := st.Meta().Voters; c.votes(c.running()) || !slices.Contains(v.UIDs, c.uid) {
		t.Fatalf("it votes, or knows already that it doesn't: %+v", v)
	}
	testaid.NoError(t, c.retire(awa.VoterSet{Index: last, UIDs: []string{"other"}}))
	if v := st.Meta().Voters; !slices.Contains(v.UIDs, c.uid) {
		t.Errorf("it takes what may not be agreed on: %+v", v)
	}
	testaid.NoError(t, c.retire(awa.VoterSet{Index: last + 1, UIDs: []string{"other"}}))
	if v := st.Meta().Voters; slices.Contains(v.UIDs, c.uid) {
		t.Errorf("removed, it still names itself as a voter: %+v", v)
	}
}

// A crash while the log and the snapshots were being dropped must not leave
// the founder's first snapshot alone: it says that the founder votes alone.
func TestRetire_CrashInBetween(t *testing.T) {
	st := testlist.Open(t)
	dir := t.TempDir()
	c := newTestConsensus(t, st, dir)
	index := twoVoters(t, st, c)
	stop(t, c)
	testaid.NoError(t, errors.Join(c.drop(index), c.Finish())) // it got a vote since
	if now, err := c.configIndex(); now != index || err != nil {
		t.Fatalf("it dropped configuration %d (%v)", index, err)
	}
	testaid.NoError(t, c.drop(index+1))
	testaid.NoError(t, st.ClearLog()) // the power fails here
	start(t, c)
	if c.votes(c.running()) || c.IsLeader() {
		t.Error("it votes again")
	}
	stop(t, c)
	// Once dropped, what comes later stays.
	testaid.NoError(t, st.AppendLog(1, [][]byte{encodeLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogNoop})}))
	start(t, c)
	if c.lastIndex() != 1 {
		t.Errorf("its new log ends at %d", c.lastIndex())
	}
	stop(t, c)
}

// A founder that lost its vote gets the log from its beginning, where it is the only voter. When the
// leader falls silent there, it must not lead a list of its own, and is to be without a part in Raft again.
func TestRetire_EnlistedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st := testlist.Open(t)
		c := newTestConsensus(t, st, t.TempDir())
		index := twoVoters(t, st, c)
		testaid.NoError(t, c.retire(awa.VoterSet{Index: index + 1, UIDs: []string{"other"}}))
		stop(t, c)
		m := st.Meta()
		first := snapshotHead{Version: snapshotPosition, Cluster: m.Cluster, History: m.History, Index: 1, Term: 1,
			Digest: awa.DigestOf(m.Cluster, nil)}
		testaid.NoError(t, bootstrapLog(st, c.cfg.Dir, first)) // as the leader's snapshot has it
		start(t, c)
		defer stop(t, c)
		patience := 3 * c.cfg.Timing.Heartbeat
		for _, silence := range []time.Duration{patience - 1, patience} {
			sleepTo(c, silence)
			if !c.votes(c.running()) || c.IsLeader() {
				t.Errorf("after %v the first configuration does not name it, or it leads by that", silence)
			}
			testaid.NoError(t, c.Maintain(t.Context(), []string{c.uid}))
		}
		if c.votes(c.running()) || c.lastIndex() != 0 {
			t.Errorf("after %v its log ends at %d", patience, c.lastIndex())
		}
		// A leader that says no more than that it is there is forgotten too: Raft would refuse its vote to the next one.
		heartbeat := &raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("other"), Addr: []byte("other")},
			Term:      c.Term() + 1,
		}
		c.guard.out <- raft.RPC{Command: heartbeat, RespChan: make(chan raft.RPCResponse, 1)}
		synctest.Wait()
		if uid, _ := c.Leader(); uid != "other" {
			t.Errorf("its leader is %q", uid)
		}
		time.Sleep(patience)
		testaid.NoError(t, c.Maintain(t.Context(), []string{c.uid}))
		if uid, _ := c.Leader(); uid != "" {
			t.Errorf("its leader is still %q", uid)
		}
	})
}

// configOf is a configuration with one voter, as Raft's log has it.
func configOf(uid string) []byte {
	return raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(uid)}}})
}

// answers is a network in which pings have these answers, and Raft reaches nobody.
type answers struct{ all []awa.Self }

// Dial implements Peers.
func (answers) Dial(context.Context, string) (net.Conn, error) {
	return nil, &awa.PingError{Stage: awa.StageConnect, Err: net.ErrClosed}
}

// Ask implements Peers.
func (a answers) Ask(context.Context, bool, ...string) []awa.Self { return a.all }

// A voter loses its vote only while enough of the others answer to agree on that.
func TestChangeVoters_left(t *testing.T) {
	config := make([]raft.Server, 4)
	for i := range config {
		config[i] = raft.Server{ID: raft.ServerID(testlist.UID(i)), Suffrage: raft.Voter}
	}
	for name, test := range map[string]struct {
		kind    stepKind
		voters  int // this agent is one
		answers int
		left    int
		agree   bool
	}{
		"one of three, both are there":    {remove, 3, 1, 1, true},
		"one of three, the other is away": {remove, 3, 0, 1, false},
		"one of four, two are there":      {demote, 4, 1, 2, true},
		"one of four, nobody is there":    {demote, 4, 0, 2, false},
		"one of two":                      {remove, 2, 0, 0, true},
		"one more":                        {promote, 3, 0, 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			c := newTestConsensus(t, testlist.New(t, nil), t.TempDir())
			c.cfg.Peers, c.uid = answers{all: make([]awa.Self, test.answers)}, testlist.UID(0)
			left := c.left(config[:test.voters], step{test.kind, testlist.UID(1)})
			if agree := c.majorityAnswers(t.Context(), left); len(left) != test.left || agree != test.agree {
				t.Errorf("%d are left, they agree: %v", len(left), agree)
			}
		})
	}
}

// A voter retires when a majority of the configuration that it holds has a newer one
// without it, and on nobody else's word.
func TestRetire_MajorityConfirms(t *testing.T) {
	const held = 10
	says := func(i, leader int, index uint64, voters ...int) awa.Self {
		self := awa.Self{UID: testlist.UID(i), Leader: testlist.UID(leader)}
		if index > 0 {
			self.Voters = &awa.VoterSet{Index: index}
			for _, v := range voters {
				self.Voters.UIDs = append(self.Voters.UIDs, testlist.UID(v))
			}
		}
		return self
	}
	const me = 5
	with := func(i int) awa.Self { return says(i, 1, 20, 1, 2, me) }
	without := func(i int) awa.Self { return says(i, 1, 20, 1, 2, 3) }
	for name, test := range map[string]struct {
		voters  int // besides this agent
		answers []awa.Self
		retires bool
	}{
		"all say so":                {voters: 2, answers: []awa.Self{without(1), without(2)}, retires: true},
		"one of two is away":        {voters: 2, answers: []awa.Self{without(1)}},
		"one of two says otherwise": {voters: 2, answers: []awa.Self{without(1), with(2)}},
		"three of four": {voters: 4, answers: []awa.Self{without(1), without(2), without(4)},
			retires: true},
		"two of four":                          {voters: 4, answers: []awa.Self{without(1), without(2), with(3)}},
		"the other of two voters":              {voters: 1, answers: []awa.Self{without(1)}, retires: true},
		"an older configuration":               {voters: 1, answers: []awa.Self{says(1, 1, held, 1)}},
		"the next configuration":               {voters: 1, answers: []awa.Self{says(1, 1, held+1, 1)}, retires: true},
		"one that is wrong among three":        {voters: 2, answers: []awa.Self{says(1, 1, 1<<62, 1), with(2)}},
		"voters of before, by the leader":      {voters: 2, answers: []awa.Self{without(1), says(2, 1, 0)}, retires: true},
		"a voter of before, one that is wrong": {voters: 2, answers: []awa.Self{says(1, 1, 1<<62, 1), says(2, 2, 0)}},
		"two newer configurations":             {voters: 2, answers: []awa.Self{without(1), says(2, 1, 30, 1)}, retires: true},
		"nobody else votes":                    {},
	} {
		t.Run(name, func(t *testing.T) {
			c := newTestConsensus(t, testlist.New(t, nil), t.TempDir())
			c.cfg.Peers, c.uid = answers{all: test.answers}, testlist.UID(me)
			v, ok := c.confirmed(t.Context(), nil, min((test.voters+1)/2+1, test.voters), held)
			if ok != test.retires || ok && (v.Index <= held || v.Index > 20) { // the oldest of them
				t.Errorf("%v, by %+v", ok, v)
			}
		})
	}
}

// TestMayLead lets an agent stand for election once its log has come as far as the one that it dropped, and to the
// configuration that took its vote.
func TestMayLead(t *testing.T) {
	for name, test := range map[string]struct {
		retired  uint64 // entry of the configuration that took the vote
		dropped  place
		snapshot place
		log      int // entries of term 3, from 1 on; the third is a configuration
		may      bool
	}{
		"it never lost anything":              {may: true},
		"it has not come to the loss":         {retired: 4, log: 9},
		"it has come to the loss":             {retired: 3, log: 3, may: true},
		"a log as long as the dropped one":    {dropped: place{3, 5}, log: 5, may: true},
		"a shorter log":                       {dropped: place{3, 5}, log: 4},
		"a shorter log of a later term":       {dropped: place{2, 5}, log: 4, may: true},
		"a longer log of an earlier term":     {dropped: place{4, 5}, log: 9},
		"nothing yet":                         {dropped: place{3, 5}},
		"a snapshot that ends where that did": {dropped: place{3, 5}, snapshot: place{3, 5}, may: true},
		"a snapshot that ends before":         {dropped: place{3, 5}, snapshot: place{3, 4}},
	} {
		t.Run(name, func(t *testing.T) {
			st := testlist.Open(t)
			c := newTestConsensus(t, st, t.TempDir())
			var entries [][]byte
			for i := range test.log {
				kind := raft.LogNoop
				if i == 2 {
					kind = raft.LogConfiguration
				}
				entries = append(entries, encodeLog(&raft.Log{Term: 3, Type: kind, Data: configOf(c.uid)}))
			}
			testaid.NoError(t, st.AppendLog(1, entries))
			testaid.NoError(t, keep(st, retiredKey, awa.VoterSet{Index: test.retired}))
			testaid.NoError(t, st.SetStable(floorKey, append(bigEndian(test.dropped.term), bigEndian(test.dropped.index)...)))
			if may, err := c.mayLead(test.snapshot); err != nil || may != test.may {
				t.Errorf("it may lead: %v (%v)", may, err)
			}
		})
	}
}
