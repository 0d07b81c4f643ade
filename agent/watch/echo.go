package watch

import (
	"context"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// echoSilentAgents starts to send ICMP echo to the servers of the agents that were silent. That tells a firewall or a hung
// server from one that is off. s.inquiries counts until it is done.
func (s *sweep) echoSilentAgents() {
	ping := s.m.cfg.Agentless[awa.KindPing]
	for t := range s.eachTask {
		if ping == nil || !t.AcceptsPings || !t.Own.IsMiss() || t.Own.Symptom != awa.CauseNoAnswer {
			continue
		}
		if t.IsSelf || t.Own.Doubt == verdict.Loss {
			continue
		}
		within := s.m.cfg.PingTimeout / 2
		if t.isHurried {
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
