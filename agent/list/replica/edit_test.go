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
	errRefused   error = &awa.PingError{Stage: awa.StageConnect, Err: errors.New("connection refused")}
	errReplyLost error = &awa.PingError{Stage: awa.StageReply, Err: errors.New("the connection was closed without an answer")}
)

// A leader that hangs, or is known to be offline, does not block an edit.
func TestEdit_HungLeader(t *testing.T) {
	const leader, voter = "10.0.0.1:1", "10.0.0.1:2"
	leaderHangs := map[string][]reply{leader: {{hang: true}}, voter: {{id: 7}}}
	takes := map[string][]reply{leader: {{id: 7}}, voter: {{id: 8}}}
	for name, test := range map[string]struct {
		replies map[string][]reply
		offline bool // the last sweep found the leader offline
		chosen  bool // the other voter soon reports that it leads
		hops    int
		to      []string
		takes   time.Duration
		err     awa.Code
	}{
		"it hangs":          {replies: leaderHangs, to: []string{leader, voter}, takes: 8 * time.Second / 3},
		"another is chosen": {replies: leaderHangs, chosen: true, to: []string{leader, voter}, takes: 2 * leaderPoll},
		"it is offline":     {replies: leaderHangs, offline: true, to: []string{voter}},
		"it is back":        {replies: takes, to: []string{leader}},
		"passed on, it hangs": {replies: leaderHangs, hops: 1, to: []string{leader}, takes: 8 * time.Second / 3,
			err: awa.ErrUnknownOutcome},
		"passed on, offline":    {replies: leaderHangs, hops: 1, offline: true, to: []string{voter}},
		"passed on twice":       {replies: takes, hops: 2, to: []string{leader}},
		"passed on twice, dead": {replies: leaderHangs, hops: 2, offline: true, err: awa.ErrNoMajority},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net := &network{replies: test.replies}
				r := newFollower(t, net)
				if test.offline {
					r.cfg.Seen = seenAs(map[string]Seen{r.Leader(): {}})
				}
				if test.chosen {
					next := answerFrom(2, 2, 1, 2)
					next.Voters.Term++
					time.AfterFunc(leaderPoll+1, func() { r.receiveAnswer(next) })
				}
				began := time.Now()
				_, _, err := r.Edit(t.Context(), removalEdit(t), test.hops)
				unexpectedError := test.err == "" && err != nil
				wrongResult := test.err != "" && !errors.Is(err, test.err)
				if unexpectedError || wrongResult {
					t.Errorf("the edit gave %v", err)
				}
				want := test.takes
				relaysWithoutLeader := test.hops > 0 && test.offline
				if err == nil && !relaysWithoutLeader {
					want += time.Second // Edit waits this long for the local list, which never gets the change
				}
				const slack = 20 * time.Millisecond // the pause between two rounds
				if took := time.Since(began); took < want || took > want+slack {
					t.Errorf("Edit took %v, want %v", took, want)
				}
				synctest.Wait() // let the abandoned attempts end
				if !slices.Equal(net.requested, test.to) {
					t.Errorf("it was passed to %v", net.requested)
				}
			})
		})
	}
}

// While the leader is slow, each waiting edit is sent only once. All edits succeed when another agent accepts them.
func TestEdit_ManyWaitForOneLeader(t *testing.T) {
	const leader, voter, edits = "10.0.0.1:1", "10.0.0.1:2", 64
	synctest.Test(t, func(t *testing.T) {
		net := &network{replies: map[string][]reply{leader: {{hang: true}}, voter: {{hang: true}}}}
		r := newFollower(t, net)
		var all sync.WaitGroup
		for range edits {
			all.Go(func() {
				if _, _, err := r.Edit(t.Context(), removalEdit(t), 0); err != nil {
					t.Error(err)
				}
			})
		}
		<-time.After(time.Second)
		net.mu.Lock()
		if len(net.requested) != edits {
			t.Errorf("%d edits were sent %d times", edits, len(net.requested))
		}
		net.replies[voter] = []reply{{id: 7}}
		net.mu.Unlock()
		all.Wait()
	})
}

// After an attempt that may have succeeded, only a decision of the voters is a definite answer. Any other error
// leaves the outcome unknown.
func TestEdit_AfterALostAnswer(t *testing.T) {
	const leader, voter = "10.0.0.1:1", "10.0.0.1:2"
	expectError := func(want awa.Code, replies map[string][]reply) {
		synctest.Test(t, func(t *testing.T) {
			_, _, got := newFollower(t, &network{replies: maps.Clone(replies)}).Edit(t.Context(), removalEdit(t), 0)
			lacksAdvice := want == awa.ErrUnknownOutcome && got != nil && !strings.Contains(got.Error(), "Idempotency-Key")
			if !errors.Is(got, want) || lacksAdvice {
				t.Errorf("%v: the answer is %v, not %s", replies, got, want)
			}
		})
	}
	expectAfterLoss := func(want awa.Code, err error) {
		expectError(want, map[string][]reply{leader: {{err: errReplyLost}, {err: err}}})
		expectError(want, map[string][]reply{leader: {{err: errReplyLost}, {err: errRefused}}, voter: {{err: err}}})
	}
	for _, decision := range []awa.Code{
		awa.ErrNameTaken, awa.ErrUIDTaken, awa.ErrUnknownNode, awa.ErrConflict, awa.ErrKeyReused, awa.ErrGap,
	} {
		expectAfterLoss(decision, awa.Faultf(decision, "no"))
	}
	for _, refusal := range []awa.Code{
		awa.ErrBadInput, awa.ErrOtherCluster, awa.ErrOtherHistory, awa.ErrOtherAgent, awa.ErrForbidden,
	} {
		expectAfterLoss(awa.ErrUnknownOutcome, awa.Faultf(refusal, "no"))
		expectError(refusal, map[string][]reply{leader: {{err: awa.Faultf(refusal, "no")}}})
	}
	for _, other := range []awa.Code{awa.ErrNoMajority, awa.ErrNotJoined, awa.ErrStarting, awa.ErrStopping, "of_the_future"} {
		expectAfterLoss(awa.ErrUnknownOutcome, awa.Faultf(other, "no"))
	}
	keyRefused := &awa.PingError{Stage: awa.StageTLS, Err: awa.Faultf(awa.ErrForbidden, "key")}
	for _, err := range []error{errRefused, errReplyLost, keyRefused} {
		expectAfterLoss(awa.ErrUnknownOutcome, err)
	}
	expectError(awa.ErrUnknownOutcome, map[string][]reply{leader: {{err: consensus.UnknownOutcome(nil)}, {err: errRefused}}})
	expectError(awa.ErrUnknownOutcome, map[string][]reply{leader: {{id: 0}, {err: errRefused}}})
}
