package watch_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

const ms = time.Millisecond

// Each case gives one node's replies to the two attempts of a ping, and the expected status and timing.
func TestMonitor_Sweep(t *testing.T) {
	const (
		refused  = "offline connect: connection refused"
		noAnswer = "offline connect: no answer within 1s"
		noReply  = "offline reply: no answer within 1s"
		broken   = "offline reply: connection reset by peer"
		none     = -1
	)
	fails := func(stage awa.Stage, err error) reply { return reply{stage: stage, err: err} }
	silent, brokenTLS := reply{hangs: true, stage: awa.StageReply}, fails(awa.StageTLS, reset.err)
	silentTLS := reply{hangs: true, stage: awa.StageTLS}
	otherKey := fails(awa.StageTLS, &awa.Fault{Code: "other_key", Text: "it has another key"})
	nameServer := reply{hangs: true, stage: awa.StageResolve,
		err: &awa.NameServerError{Server: "10.0.0.53", Err: errors.New("no answer")}}
	for name, c := range map[string]struct {
		replies           []reply
		want              string
		took, rtt, second time.Duration // in ms; the last is when the second attempt begins
	}{
		"an answer":                           {[]reply{answers}, "online", 0, 0, none},
		"an answer when the permit ends":      {[]reply{answers.delayed(50 * ms)}, "online", 50, 50, none},
		"a slow answer":                       {[]reply{answers.delayed(299 * ms)}, "online", 299, 299, none},
		"an answer at the last moment":        {[]reply{answers.delayed(999 * ms)}, "online", 999, 999, 300},
		"a lost SYN":                          {[]reply{blackHole, answers.delayed(10 * ms)}, "online", 310, 10, 300},
		"the first answers after all":         {[]reply{answers.delayed(500 * ms), silent}, "online", 500, 500, 300},
		"the second fails, the first answers": {[]reply{answers.delayed(500 * ms), refuses}, "online", 500, 500, 300},
		"the first fails beside the second": {[]reply{reset.delayed(400 * ms), answers.delayed(150 * ms)},
			"online", 450, 150, 300},

		"black hole":                {[]reply{blackHole}, noAnswer, 1000, 0, 300},
		"connects but says nothing": {[]reply{blackHole, silent}, noReply, 1000, 0, 300},
		"refused":                   {[]reply{refuses.delayed(ms)}, refused, 1, 0, none},
		"refused late":              {[]reply{refuses.delayed(400 * ms), blackHole}, refused, 1000, 0, 300},
		"silence, then refused":     {[]reply{blackHole, refuses}, refused, 1000, 0, 300},
		"silence, then a reset":     {[]reply{silent, reset}, broken, 1000, 0, 300},
		"a silent name server":      {[]reply{nameServer}, "offline resolve: name server 10.0.0.53: no answer", 1000, 0, 300},
		"no name server is known": {[]reply{{hangs: true, stage: awa.StageResolve}},
			"offline resolve: no answer within 1s", 1000, 0, 300},
		"no such host": {[]reply{fails(awa.StageResolve, awa.ErrNoSuchHost)},
			"offline resolve: no such host", 0, 0, none},

		"a kept connection, and the cable is pulled": {[]reply{silent, blackHole}, noAnswer, 1000, 0, 300},
		"a kept connection, and the agent hangs":     {[]reply{silent, silentTLS}, noReply, 1000, 0, 300},
		"a dead kept connection": {[]reply{reset.delayed(10 * ms), answers.delayed(5 * ms)},
			"online", 15, 5, 10},
		"a dead kept connection, then silence":    {[]reply{reset.delayed(10 * ms), silent}, noReply, 1000, 0, 10},
		"a dead kept connection, then no new one": {[]reply{reset.delayed(10 * ms), blackHole}, noAnswer, 1000, 0, 10},
		"a dead kept connection, then refused":    {[]reply{reset.delayed(10 * ms), refuses}, refused, 10, 0, 10},
		"a dead kept connection, second slow": {[]reply{reset.delayed(100 * ms), answers.delayed(400 * ms)},
			"online", 500, 400, 100},

		"two failures of one stage": {[]reply{{err: errors.New("odd")}, reset}, broken, 0, 0, 0},
		"an error without a stage":  {[]reply{{err: errors.New("odd")}}, "offline reply: odd", 0, 0, 0},
		"another program answers":   {[]reply{fails(awa.StageReply, awa.ErrNoAgent)}, "mismatch reply: no_agent", 0, 0, 0},
		"it takes our key no more":  {[]reply{fails(awa.StageReply, awa.ErrForbidden)}, "mismatch reply: forbidden", 0, 0, 0},
		"an agent that is stopping": {[]reply{fails(awa.StageReply, awa.ErrStopping)}, "offline reply: stopping", 0, 0, 0},
		"another key":               {[]reply{otherKey}, "mismatch tls: it has another key", 0, 0, none},
		"silence, then another key": {[]reply{blackHole, otherKey}, "mismatch tls: it has another key", 1000, 0, 300},
		"TLS that breaks off":       {[]reply{brokenTLS, answers}, "online", 0, 0, 0},
		"an agent ends during TLS":  {[]reply{brokenTLS, refuses}, refused, 0, 0, 0},
	} {
		runCase(t, name, 1, func(s *scene) {
			s.setReplies(s.list[0], c.replies...)
			st := s.sweep()[0]
			s.want("status", statusText(st), c.want)
			s.want("took", s.now(), c.took*ms)
			s.want("rtt", st.RTT, c.rtt*ms)
			s.want("it has the answer", st.Self != nil, c.want == "online")
			attempts := []call{{0, false}}
			if c.second != none {
				attempts = append(attempts, call{c.second * ms, true})
			}
			s.want("attempts", s.attempts[s.list[0].Addr()], attempts)
		})
	}
}

// A second attempt counts toward MaxSecond until it ends, even if the first attempt has failed meanwhile.
func TestMonitor_Sweep_second_attempts(t *testing.T) {
	withCluster(t, 2, func(s *scene) {
		s.setReplies(s.list[0], refuses.delayed(400*ms), refuses.delayed(310*ms)) // until 610 ms
		s.setReplies(s.list[1], blackHole)
		s.cfg.InFlight, s.cfg.MaxSecond = 1, 1
		s.sweep()
		s.want("the next second attempt", s.attempts[s.list[1].Addr()][1].at, 650*ms)
	})
}

// A sweep with dead nodes takes one ping timeout, and only a little longer if there are many.
func TestMonitor_Sweep_black_holes(t *testing.T) {
	every3rd := func(i int) bool { return i%10 < 3 }
	for name, c := range map[string]struct {
		nodes int
		dead  func(i int) bool
		most  time.Duration
	}{
		"1 of 10":               {10, func(i int) bool { return i == 4 }, time.Second},
		"300 of 1000":           {1000, every3rd, 1100 * ms},
		"the first 300 of 1000": {1000, func(i int) bool { return i < 300 }, 1100 * ms},
		"1000 of 1000":          {1000, func(int) bool { return true }, 1110 * ms},
	} {
		runCase(t, name, c.nodes, func(s *scene) {
			for i, n := range s.list {
				if c.dead(i) {
					s.setReplies(n, blackHole)
				}
			}
			all := s.sweep()
			wantBetween(s, "took", s.now(), time.Second, c.most)
			for i, n := range s.list {
				s.want(n.Name+" is online", all[i].Verdict == awa.Online, !c.dead(i))
			}
		})
	}
}

// Concurrent sweeps give consistent results if answers, failures, permit expiry, second attempts and timeouts coincide.
func TestMonitor_Sweep_coincidences(t *testing.T) {
	at := []time.Duration{0, 50 * ms, 100 * ms, 300 * ms, 350 * ms, time.Second}
	kinds := []reply{answers, refuses, blackHole, reset}
	pick := func() reply { return kinds[rand.IntN(len(kinds))].delayed(at[rand.IntN(len(at))]) }
	withCluster(t, 1000, func(s *scene) {
		for _, n := range s.list {
			s.setReplies(n, pick(), pick(), pick(), pick(), pick())
		}
		s.cfg.InFlight = 16
		concurrently(3, func(int) {
			for i, st := range s.sweep() {
				up := st.Verdict == awa.Online
				if st.Node.ID != s.list[i].ID || st.Verdict == "" || up != (st.Self != nil) || up != (st.Error == "") {
					s.Errorf("Sweep gives status %d as %+v, want its verdict, and an answer or else an error",
						i, st)
				}
			}
		})
	})
}

func TestMonitor_Sweep_cut_short(t *testing.T) {
	const unjudged = "unjudged : no time was left for it"
	for name, deadline := range map[string]time.Duration{"cancelled": time.Hour, "deadline": 100 * ms, "before it began": 0} {
		runCase(t, name, 50, func(s *scene) {
			s.setAllReplies(s.list[1:], blackHole)
			s.cfg.InFlight = 4
			ctx, cancel := context.WithTimeout(s.Context(), deadline)
			time.AfterFunc(101*ms, cancel)
			all := s.watcher().Sweep(ctx)
			s.want("took", s.now(), min(deadline, 101*ms))
			s.want("nodes were pinged", s.pings(s.list...) > 0, deadline > 0)
			s.want("the first is online", all[0].Verdict == awa.Online, deadline > 0)
			for i, st := range all[1:] {
				if st.Node.ID != s.list[i+1].ID || statusText(st) != unjudged || !st.Since.IsZero() {
					s.Fatalf("a node that nothing was learned of: %+v, want it unjudged and without a time", st)
				}
			}
			s.want("remembered", slices.ContainsFunc(s.list, s.remembers), false)
		})
	}

	// A Pinger may notice the caller's deadline just before the context does.
	runCase(t, "a failure after the deadline", 1, func(s *scene) {
		s.setReplies(s.list[0], refuses)
		s.want("status", statusText(s.watcher().Sweep(overdue{s.Context()})[0]), unjudged)
	})
}

// overdue is a context whose deadline has passed, but which is not done yet.
type overdue struct{ context.Context }

func (overdue) Deadline() (time.Time, bool) { return time.Now().Add(-time.Minute), true }
