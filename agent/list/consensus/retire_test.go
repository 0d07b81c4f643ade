package consensus

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/support/testlist"
)

// founded opens the list of a new cluster.
func founded(t *testing.T) *store.Store {
	t.Helper()
	st := testlist.Open(t)
	testaid.NoError(t, Bootstrap(st))
	return st
}

// newTestConsensus makes the consensus of an agent that reaches nobody.
func newTestConsensus(t *testing.T, st *store.Store) *Consensus {
	t.Helper()
	return New(Config{
		List: st, Dial: answers{}.Dial, Ask: answers{}.Ask,
		Name: func(uid string) string { return uid }, Log: slog.New(slog.DiscardHandler),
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

// A voter that is demoted and then removed may never hear that the first was agreed on. It must
// not name itself as a voter for ever.
func TestRetire_Demoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st := founded(t)
		c := newTestConsensus(t, st)
		testaid.NoError(t, prepare(st, quiet))
		appendLog(t, st, &raft.Log{Index: 3, Term: 3, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(
			raft.Configuration{Servers: []raft.Server{{ID: "other"}, {Suffrage: raft.Nonvoter, ID: raft.ServerID(c.uid)}}})})
		start(t, c)
		defer stop(t, c)
		for _, index := range []uint64{3, 4} { // the demotion may not be agreed on
			c.cfg.Ask = answers{[]awa.Self{{Voters: &awa.VoterSet{Index: index, UIDs: []string{"other"}}}}}.Ask
			time.Sleep(time.Minute) // fake time: the leader is silent long enough for the agent to ask
			testaid.NoError(t, c.Maintain(t.Context(), nil))
			if m, retired := st.Meta(), index == 4; m.OnlyVoter() == retired || (m.Index+c.lastIndex() == 0) != retired {
				t.Errorf("after configuration %d it has %+v", index, m)
			}
		}
	})
}

// A founder that lost its vote may get a release's first snapshot, in which it is the only voter. When the leader
// falls silent there, it must not lead a list of its own.
func TestRetire_EnlistedAgain(t *testing.T) {
	for name, test := range map[string]struct {
		dropped place
		voters  uint64 // index of the newest set that it knows
		leads   bool
	}{
		"it never lost anything":         {leads: true},
		"it has not come to the loss":    {voters: 6},
		"it has come to the loss":        {voters: 5, dropped: place{3, 5}, leads: true},
		"it dropped a longer log":        {dropped: place{3, 6}},
		"one of an earlier term":         {dropped: place{2, 9}, leads: true},
		"a shorter one, of a later term": {dropped: place{4, 1}},
	} {
		synctest.Test(t, func(t *testing.T) {
			st := testlist.New(t, nil)
			c := newTestConsensus(t, st)
			servers := raft.DecodeConfiguration(configOf(1, c.uid).Data).Servers
			b := base{History: testlist.History, At: place{3, 5}, Servers: servers, ServersIndex: 1, Dropped: test.dropped}
			testaid.NoError(t, errors.Join(b.save(st), st.SetStable(termKey, bigEndian(4)),
				st.SetPlace(5, 3, awa.VoterSet{Index: test.voters, UIDs: []string{"other"}})))
			start(t, c)
			defer stop(t, c)
			time.Sleep(time.Minute) // fake time: enough for many elections, which must all fail unless it may lead
			if c.IsLeader() != test.leads {
				t.Errorf("%s: it leads: %v", name, c.IsLeader())
			}
		})
	}
}

// answers is a network in which pings have these answers, and Raft reaches nobody.
type answers struct{ all []awa.Self }

// Dial implements Config.Dial.
func (answers) Dial(context.Context, string) (net.Conn, error) {
	return nil, &awa.PingError{Stage: awa.StageConnect, Err: net.ErrClosed}
}

// Ask implements Config.Ask.
func (a answers) Ask(context.Context, bool, ...string) []awa.Self { return a.all }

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
			v, ok := removedBy(test.answers, min((test.voters+1)/2+1, test.voters), testlist.UID(me), held)
			if ok != test.retires || ok && (v.Index <= held || v.Index > 20) { // the oldest of them
				t.Errorf("%v, by %+v", ok, v)
			}
		})
	}
}
