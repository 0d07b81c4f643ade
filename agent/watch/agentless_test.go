package watch_test

import (
	"context"
	"testing"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// probePorts makes the scene's replies apply to TCP nodes too.
func (s *scene) probePorts() {
	s.cfg.Agentless = probe.Table{awa.KindTCP: func(ctx context.Context, c probe.Call, done func(probe.Result)) {
		go func() {
			_, err := s.Ping(ctx, c.Node.Addr(), true)
			done(probe.Result{Err: err})
		}()
	}}
}

// A node without an agent is judged by pings and never by other agents' reports. It is not pinged too often.
func TestRun_nodesWithoutAgent(t *testing.T) {
	testaid.Slow(t)
	for name, test := range map[string]struct {
		agents, hosts int
		voter         bool
		every         time.Duration // between two pings of a node
	}{
		"one agent":               {0, 30, true, 5 * time.Second},
		"one agent, a long list":  {0, 2000, true, 10 * time.Second},
		"few agents, a long list": {30, 300, true, 5 * time.Second},
		"a voter of many":         {300, 30, true, 3 * time.Second},
		"one of many":             {300, 30, false, time.Minute},
	} {
		runCase(t, name, test.agents, func(s *scene) {
			s.resetReports()
			for _, n := range nodes(test.agents + test.hosts)[test.agents:] {
				n.UID, n.Changed = "", s.self.State
				s.list = append(s.list, n.WithTCP([]awa.Port{22}))
			}
			s.probePorts()
			if test.voter {
				s.cfg.VoterUIDs = func() []string { return []string{observer.UID} }
			}
			last := len(s.list) - 1
			s.want("verdict", s.runFor(4 * test.every).Nodes[last].Verdict, awa.Online)
			wantBetween(s, "pings", s.pings(s.list[last]), 4, 9)
			s.setReplies(s.list[last], blackHole)
			advance(test.every)
			for range 3 {
				l := s.runFor(7 * time.Second)
				s.want("silent", statusText(l.Nodes[last]), "offline connect: no answer within 3s")
				s.want("isolated", l.Isolated, false)
			}
		})
	}
}
