package replica

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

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
		hops    int
		to      []string
		takes   time.Duration
		err     awa.Code
	}{
		"it hangs": {replies: hangs, to: []string{leader, voter}, takes: hedgeAfter},
		"another is chosen": {replies: map[string][]reply{leader: {{hang: true}},
			voter: {{err: awa.Faultf(awa.ErrNoMajority, "no")},
				{id: 7}}}, to: []string{leader, voter, voter}, takes: 2 * hedgeAfter},
		"it is offline": {replies: hangs, offline: true, to: []string{voter}},
		"it is back":    {replies: takes, to: []string{leader}},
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
				began := time.Now()
				_, _, err := r.Edit(t.Context(), removal(t), test.hops)
				if test.err == "" && err != nil || test.err != "" && !errors.Is(err, test.err) {
					t.Errorf("the edit gave %v", err)
				}
				want := test.takes
				if err == nil {
					want += time.Second // so long the edit waits for this list, which never shows it
				}
				if took := time.Since(began); took != want {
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

// Whatever comes back after an attempt that may have been made: only the
// voters' own decision is a plain answer.
func TestEdit_AfterALostAnswer(t *testing.T) {
	leader, voter := "10.0.0.1:1", "10.0.0.1:2"
	lost := &awa.PingError{Stage: awa.StageReply, Err: context.DeadlineExceeded}
	refusals := map[awa.Code]bool{ // → whether it is an answer for the key
		awa.ErrBadInput: false, awa.ErrNameTaken: true, awa.ErrUIDTaken: true, awa.ErrUnknownNode: true,
		awa.ErrConflict:  true,
		awa.ErrKeyReused: true, awa.ErrGap: true, awa.ErrNoMajority: false, awa.ErrUnknownOutcome: false,
		awa.ErrNotJoined:    false,
		awa.ErrOtherCluster: false, awa.ErrOtherHistory: false, awa.ErrOtherAgent: false, awa.ErrNoAgent: false,
		awa.ErrForbidden: false,
		awa.ErrNoNodes:   false, awa.ErrStarting: false, awa.ErrStopping: false, "internal": false, "too_large": false,
		"of_the_future": false,
	}
	then := map[string]error{
		"nobody is reached":       &awa.PingError{Stage: awa.StageConnect, Err: errors.New("connection refused")},
		"its name can't be found": &awa.PingError{Stage: awa.StageResolve, Err: errors.New("no such host")},
		"its key is refused":      &awa.PingError{Stage: awa.StageTLS, Err: awa.Faultf(awa.ErrForbidden, "key")},
		"lost again":              lost,
	}
	for code := range refusals {
		then[string(code)] = awa.Faultf(code, "refused: %s", code)
	}
	for name, err := range then {
		want := awa.ErrUnknownOutcome
		var f *awa.Fault
		if errors.As(err, &f) && refusals[f.Code] {
			want = f.Code
		}
		for where, replies := range map[string]map[string][]reply{
			"at the same agent":  {leader: {{err: lost}, {err: err}}},
			"at another agent":   {leader: {{err: lost}, {err: refused}}, voter: {{err: err}}},
			"told by the leader": {leader: {{err: awa.Faultf(awa.ErrUnknownOutcome, "?")}, {err: err}}},
			"without an id":      {leader: {{id: 0}, {err: err}}},
		} {
			if name != "nobody is reached" && (where == "told by the leader" || where == "without an id") {
				continue
			}
			t.Run(name+" "+where, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := knowsTwoVoters(t, &network{replies: replies})
					_, _, got := r.Edit(t.Context(), removal(t), 0)
					if !errors.Is(got, want) {
						t.Errorf("the answer is %v, not %s", got, want)
					}
					if want == awa.ErrUnknownOutcome && name != string(awa.ErrUnknownOutcome) &&
						where != "told by the leader" &&
						(!strings.Contains(got.Error(), "the change may have been made") || !strings.Contains(got.Error(),
							"Idempotency-Key")) {
						t.Errorf("the answer does not say what to do: %v", got)
					}
				})
			})
		}
		// Without a lost answer before, a refusal is one.
		t.Run(name+" at first", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := knowsTwoVoters(t, &network{replies: map[string][]reply{leader: {{err: err}}}})
				_, _, got := r.Edit(t.Context(), removal(t), 0)
				want := f != nil && isRefusal(err) && !errors.Is(err, awa.ErrForbidden)
				if want && !errors.Is(got, f.Code) {
					t.Errorf("the answer is %v, not %v", got, err)
				}
			})
		})
	}
}
