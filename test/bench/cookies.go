package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

// endlessCookies measures the most memory that an agent takes while 250 websites redirect to themselves, and set
// thousands of new cookies each time.
func endlessCookies(ctx context.Context, b *bench) error {
	const sites, seconds = 250, 90
	b.figure("websites with endless cookies", fmt.Sprint(sites))
	return withWebsites(ctx, b, sites, cookiePage(), func(farm *webFarm, idle, watcher *agentProcess) error {
		before := farm.fromAgents.Load()
		most := 0.0
		for range seconds {
			idleMemory, idleErr := rss(idle.pid())
			memory, err := rss(watcher.pid())
			if err := errors.Join(err, idleErr, sleep(ctx, time.Second)); err != nil {
				return err
			}
			most = max(most, memory-idleMemory)
		}
		b.figure("  redirects a minute", fmt.Sprint((farm.fromAgents.Load()-before)*60/seconds))
		b.atMost("  peak memory: agent - idle agent", most, 50, "%.1f MB")
		return nil
	})
}

// cookiePage returns a page that redirects to itself, with nearly as many cookies as a header may have.
func cookiePage() http.HandlerFunc {
	sets := make([][]string, 16) // more than a request has redirects
	for i := range sets {
		for j := range 2900 {
			sets[i] = append(sets[i], fmt.Sprintf("c%d_%d=%s; Path=/", i, j, strings.Repeat("v", 45)))
		}
	}
	var turn atomic.Int64
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header()["Set-Cookie"] = sets[turn.Add(1)%int64(len(sets))]
		http.Redirect(w, r, r.URL.Path, http.StatusFound)
	}
}
