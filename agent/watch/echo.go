package watch

import (
	"context"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// sendICMPToSilentAgents starts an ICMP echo request to the server of each agent that was silent. A reply shows that the
// server is not off, but firewalled or hung. Wait for s.inquiries to get the results.
func (s *sweep) sendICMPToSilentAgents() {
	ping := s.m.cfg.Agentless[awa.KindPing]
	for t := range s.eachTask {
		if ping == nil || !t.AcceptsPings || !t.Own.IsMiss() || t.Own.Symptom != awa.CauseNoAnswer {
			continue
		}
		if t.IsSelf || t.Own.Doubt == verdict.Loss {
			continue
		}
		within := s.m.cfg.PingTimeout / 2
		if t.hasShortTimeout {
			within = min(within, hurriedOpinionTimeout)
		}
		ctx, cancel := context.WithDeadline(s.ctx, s.scope.capByDeadline(time.Now().Add(within)))
		s.inquiries.Add(1)
		call := probe.Call{Node: *t.entry, IsLive: !s.scope.background, Senders: len(s.list.pingableAgents)}
		ping(ctx, call, func(r probe.Result) {
			defer s.inquiries.Done()
			cancel()
			t.Echo = new(evidenceOf(r))
			t.Echo.Ended = time.Now()
		})
	}
}
