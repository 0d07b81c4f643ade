package watch_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// continuing is the timeout error of a ping whose connection is still being set up. Await returns the late result.
type continuing struct {
	after time.Duration
	self  awa.Self
	err   error
}

func (continuing) Error() string { return "no answer in time" }

func (c continuing) Await(ctx context.Context) (awa.Self, error) {
	if err := wait(ctx, c.after); err != nil {
		return awa.Self{}, &awa.PingError{Stage: awa.StageTLS, Err: err}
	}
	return c.self, c.err
}

// The first sweep judges a distant agent by the result of its set-up, so a new connection raises no alarm.
func TestSweep_distantAgent(t *testing.T) {
	otherKey := &awa.PingError{Stage: awa.StageTLS, Err: awa.ErrOtherKey}
	for name, test := range map[string]struct {
		setUp   continuing
		verdict awa.Verdict
		takes   time.Duration
	}{
		"it answers":         {continuing{after: 1100 * time.Millisecond}, awa.Online, 2100 * time.Millisecond},
		"it has another key": {continuing{after: time.Second, err: otherKey}, awa.Mismatch, 2 * time.Second},
		"it hangs":           {continuing{after: time.Hour}, awa.Offline, 3 * time.Second},
	} {
		runCase(t, name, 1, func(s *scene) {
			test.setUp.self = selfOf(s.list[0])
			s.setReplies(s.list[0], reply{hangs: true, stage: awa.StageTLS, err: test.setUp}, blackHole)
			s.want("verdict", s.sweep()[0].Verdict, test.verdict)
			s.want("time", s.now(), test.takes)
		})
	}
}

func TestProbe_distantAgentDoesNotDelayIt(t *testing.T) {
	withCluster(t, 1, func(s *scene) {
		s.setReplies(s.list[0], reply{hangs: true, stage: awa.StageTLS, err: continuing{after: time.Hour}})
		s.watcher().Probe(s.Context(), awa.ProbeQuery{Nodes: []uint64{s.list[0].ID}, Within: 1500 * time.Millisecond})
		s.want("time", s.now(), 1500*time.Millisecond)
	})
}

// The advice names ping_timeout only if distance can explain the silence.
func TestSweep_adviceForDistantAgent(t *testing.T) {
	for name, test := range map[string]struct {
		replies []reply // one for each sweep
		named   bool
	}{
		"it has never answered": {[]reply{blackHole, blackHole}, true},
		"it was slow before":    {[]reply{answers.delayed(800 * time.Millisecond), blackHole}, true},
		"it was quick before":   {[]reply{answers, blackHole}, false},
		"it refuses":            {[]reply{refuses}, false},
	} {
		runCase(t, name, 2, func(s *scene) {
			agent := selfOf(s.list[0])
			agent.Instance = "first"
			s.selfs[s.list[0].Addr()] = agent
			status := awa.ClusterStatus{Agent: observer.Name}
			for _, r := range test.replies {
				s.setReplies(s.list[0], r)
				status.Nodes = s.sweep()
			}
			advice := diagnosis.Diagnose(status, time.Now())[0].Advice().Do
			s.want(advice, strings.Contains(advice, "ping_timeout"), test.named)
		})
	}
}
