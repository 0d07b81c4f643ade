package cli

import (
	"context"
	"slices"
	"time"

	"are-we-alive/pkg/api"
)

// The times of check_awa.
const (
	nextAgentAfter = 500 * time.Millisecond
	chooseWithin   = 4 * time.Second
)

// agentChoice is the agent that a command works with, so that it doesn't wait for a dead one at each request.
type agentChoice struct{ addr string }

// order returns the agents with the chosen one first. The first call chooses it.
func (c *agentChoice) order(ctx context.Context, client *api.Client, agents []string) []string {
	if c.addr == "" && len(agents) > 1 {
		c.addr = firstToAnswer(ctx, client, agents)
	}
	i := max(0, slices.Index(agents, c.addr))
	return slices.Concat(agents[i:i+1], agents[:i], agents[i+1:])
}

// firstToAnswer pings the agents in turn, without waiting for a slow one. It returns "" if none answers. Only pings race,
// because an edit must not reach two agents.
func firstToAnswer(ctx context.Context, client *api.Client, agents []string) string {
	ctx, cancel := context.WithTimeout(ctx, chooseWithin)
	defer cancel()
	results := make(chan string, len(agents))
	ping := func(addr string) {
		if _, err := client.Ping(ctx, addr, true); err != nil {
			addr = ""
		}
		results <- addr
	}
	for open := len(agents); open > 0; {
		if len(agents) > 0 {
			go ping(agents[0])
			agents = agents[1:]
		}
		select {
		case addr := <-results:
			if addr != "" {
				return addr
			}
			open--
		case <-time.After(nextAgentAfter):
		}
	}
	return ""
}
