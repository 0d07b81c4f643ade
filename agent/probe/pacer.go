package probe

import (
	"context"
	"maps"
	"sync"
	"time"
)

const (
	// addressGap is the least time between two probes of websites at one address. It keeps any second to five, which is
	// below the usual rate limits of nginx and fail2ban.
	addressGap = 210 * time.Millisecond
	// websiteGap is the least time between any two probes of websites, so that few connections are open at once.
	websiteGap = 20 * time.Millisecond
)

// pacer spaces the probes of websites, first come, first served. The zero pacer is ready to use.
type pacer struct {
	mu     sync.Mutex
	freeAt map[string]time.Time // by address, and under "" for all of them
}

// wait returns when a probe of a website with these addresses may begin, or when ctx ends.
func (p *pacer) wait(ctx context.Context, addrs []string) {
	sleepUntil(ctx, p.reserve([]string{""}, websiteGap))
	sleepUntil(ctx, p.reserve(addrs, addressGap))
}

// reserve returns the first time at which all keys are free, and takes them for gap.
func (p *pacer) reserve(keys []string, gap time.Duration) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.freeAt == nil {
		p.freeAt = map[string]time.Time{}
	}
	at := time.Now()
	maps.DeleteFunc(p.freeAt, func(_ string, free time.Time) bool { return free.Before(at) })
	for _, key := range keys {
		if p.freeAt[key].After(at) {
			at = p.freeAt[key]
		}
	}
	for _, key := range keys {
		p.freeAt[key] = at.Add(gap)
	}
	return at
}

func sleepUntil(ctx context.Context, at time.Time) {
	select {
	case <-time.After(time.Until(at)):
	case <-ctx.Done():
	}
}
