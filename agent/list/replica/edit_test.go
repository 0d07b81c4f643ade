package replica

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/list/consensus"
	"are-we-alive/pkg/awa"
)

var (
	refused error = &awa.PingError{Stage: awa.StageConnect, Err: errors.New("connection refused")}
	lost    error = &awa.PingError{Stage: awa.StageReply, Err: errors.New("the connection was closed without an answer")}
)

// An agent that hangs, or that is known to be offline, holds up no edit.
func TestEdit_HungLeader(t *testing.T) {
	const leader, voter = "10.0.0.1:1", "10.0.0.1:2"
	hangs := map[string][]reply{leader: {{hang: true}}, voter: {{id: 7}}}
	takes := map[string][]reply{leader: {{id: 7}}, voter: {{id: 8}}}
	for name, test := range map[string]struct {
		replies map[string][]reply
		offline bool // so the leader was seen
		chosen  bool // the voter says soon that it leads
		hops    int
		to      []string
		takes   time.Duration
		err     awa.Code
	}{
		"it hangs":          {replies: hangs, to: []string{leader, voter}, takes: 8 * time.Second / 3},
		"another is chosen": {replies: hangs, chosen: true, to: []string{leader, voter}, takes: 2 * leaderPoll},
		"it is offline":     {replies: hangs, offline: true, to: []string{voter}},
		"it is back":        {replies: takes, to: []string{leader}},
		"passed on, it hangs": {replies: hangs, hops: 1, to: []string{leader}, takes: 8 * time.Second / 3,
			err: awa.ErrUnknownOutcome},
		"passed on, offline":    {replies: hangs, hops: 1, offline: true, to: []string{voter}},
		"passed on twice":       {replies: takes, hops: 2, to: []string{leader}},
		"passed on twice, dead": {replies: hangs, hops: 2, offline: true, err: awa.ErrNoMajority},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net := &network{replies: test.replies}
				r := knowsTwoVoters(t, net)
				if test.offline {
					r.cfg.Seen = seenAs(map[string]Seen{r.Leader(): {}})
				}
				if test.chosen {
					next := says(2, 2, 1, 2)
					next.Voters.Term++
					time.AfterFunc(leaderPoll+1, func() { r.learn(next) })
				}
				began := time.Now()
				_, _, err := r.Edit(t.Context(), removal(t), test.hops)
				if test.err == "" && err != nil || test.err != "" && !errors.Is(err, test.err) {
					t.Errorf("the edit gave %v", err)
				}
				want := test.takes
				if err == nil {
					want += time.Second // so long the edit waits for this list, which never shows it
				}
				if took := time.Since(began); took < want || took > want+20*time.Millisecond { // a pause between two rounds
					t.Errorf("it took %v", took)
				}
				synctest.Wait() // for the attempts that were given up
				if !slices.Equal(net.to, test.to) {
					t.Errorf("it was passed to %v", net.to)
				}
			})
		})
	}
}

// While the leader is slow, waiting edits do not multiply. All of them are made once another agent takes edits.
func TestEdit_ManyWaitForOneLeader(t *testing.T) {
	const leader, voter, edits = "10.0.0.1:1", "10.0.0.1:2", 64
	synctest.Test(t, func(t *testing.T) {
		net := &network{replies: map[string][]reply{leader: {{hang: true}}, voter: {{hang: true}}}}
		r := knowsTwoVoters(t, net)
		var all sync.WaitGroup
		for range edits {
			all.Go(func() {
				if _, _, err := r.Edit(t.Context(), removal(t), 0); err != nil {
					t.Error(err)
				}
			})
		}
		<-time.After(time.Second)
		net.mu.Lock()
		if len(net.to) != edits {
			t.Errorf("%d edits were sent %d times", edits, len(net.to))
		}
		net.replies[voter] = []reply{{id: 7}}
		net.mu.Unlock()
		all.Wait()
	})
}

// Whatever comes back after an attempt that may have been made: only the
// voters' own decision is a plain answer.
func TestEdit_AfterALostAnswer(t *testing.T) {
	const leader, voter = "10.0.0.1:1", "10.0.0.1:2"
	try := func(want awa.Code, replies map[string][]reply) {
		synctest.Test(t, func(t *testing.T) {
			_, _, got := knowsTwoVoters(t, &network{replies: maps.Clone(replies)}).Edit(t.Context(), removal(t), 0)
			if !errors.Is(got, want) || want == awa.ErrUnknownOutcome && !strings.Contains(got.Error(), "Idempotency-Key") {
				t.Errorf("%v: the answer is %v, not %s", replies, got, want)
			}
		})
	}
	afterLoss := func(want awa.Code, err error) {
		try(want, map[string][]reply{leader: {{err: lost}, {err: err}}})
		try(want, map[string][]reply{leader: {{err: lost}, {err: refused}}, voter: {{err: err}}})
	}
	for _, decision := range []awa.Code{
		awa.ErrNameTaken, awa.ErrUIDTaken, awa.ErrUnknownNode, awa.ErrConflict, awa.ErrKeyReused, awa.ErrGap,
	} {
		afterLoss(decision, awa.Faultf(decision, "no"))
	}
	for _, refusal := range []awa.Code{
		awa.ErrBadInput, awa.ErrOtherCluster, awa.ErrOtherHistory, awa.ErrOtherAgent, awa.ErrForbidden,
	} {
		afterLoss(awa.ErrUnknownOutcome, awa.Faultf(refusal, "no"))
		try(refusal, map[string][]reply{leader: {{err: awa.Faultf(refusal, "no")}}})
	}
	for _, other := range []awa.Code{awa.ErrNoMajority, awa.ErrNotJoined, awa.ErrStarting, awa.ErrStopping, "of_the_future"} {
		afterLoss(awa.ErrUnknownOutcome, awa.Faultf(other, "no"))
	}
	for _, err := range []error{refused, lost, &awa.PingError{Stage: awa.StageTLS, Err: awa.Faultf(awa.ErrForbidden, "key")}} {
		afterLoss(awa.ErrUnknownOutcome, err)
	}
	try(awa.ErrUnknownOutcome, map[string][]reply{leader: {{err: consensus.UnknownOutcome(nil)}, {err: refused}}})
	try(awa.ErrUnknownOutcome, map[string][]reply{leader: {{id: 0}, {err: refused}}})
}
