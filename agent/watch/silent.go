package watch

import (
	"context"
	"sync"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/pkg/awa"
)

// pingSilent sends ICMP echo to the servers of the given nodes whose agents were silent, and returns those that answer.
// That tells a firewall or a hung server from one that is off. It never changes a verdict.
func (s *sweep) pingSilent(failed []int, within time.Duration) (answering []int) {
	ping := s.w.cfg.Agentless[awa.KindPing]
	if ping == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, min(within, s.w.cfg.PingTimeout/2))
	defer cancel()
	var mu sync.Mutex
	var pings sync.WaitGroup
	for _, i := range failed {
		if s.isAgentless(i) || s.statuses[i].Symptom != awa.CauseNoAnswer {
			continue
		}
		pings.Add(1)
		ping(ctx, s.nodes[i], func(r probe.Result) {
			defer pings.Done()
			mu.Lock()
			defer mu.Unlock()
			if r.Err == nil {
				answering = append(answering, i)
			}
		})
	}
	pings.Wait()
	return answering
}
