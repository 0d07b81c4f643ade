package main

import (
	"context"
	"errors"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

const (
	// glanceOutages is how many outages of a node are listed.
	glanceOutages = 5
	// glanceTimeout limits the wait for a node's history, which only delays a status that is already known.
	glanceTimeout = 2 * time.Second
)

// errHistoryLate means that the agent didn't send a node's history in time.
var errHistoryLate = errors.New("no answer in time")

// withGlance returns the outcome's result, with the node's history if a person asks about one node. The state doesn't
// depend on that call.
func withGlance(ctx context.Context, agents fetcher, cfg config, o outcome) report.Result {
	r := o.result
	if !cfg.glance || r.Counts.All() != 1 {
		return r
	}
	timeout := min(glanceTimeout, time.Until(o.asked.Add(cfg.timeout)))
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	name := r.Status.Nodes[0].Node.Name
	r.Glance = within(ctx, timeout, &report.Glance{Err: errHistoryLate}, func() *report.Glance {
		history, err := agents.NodeHistory(ctx, o.agent, name, glanceOutages)
		if awa.IsTimeout(err) {
			err = errHistoryLate
		}
		return &report.Glance{History: history, Err: err}
	})
	return r
}
