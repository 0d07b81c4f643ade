package daemon

import (
	"slices"
	"sync"
	"time"

	"are-we-alive/agent/notify"
)

// holdFor is how long a hold lasts if its command is killed. It covers a reload and two slow tests.
const holdFor = 3 * time.Minute

// channelHold passes the configured channels on to the dispatcher, except the URLs that awa-agent notify add is testing.
// Such a URL may be withdrawn, and an alarm that it got meanwhile would never get its end. It is safe for concurrent use.
type channelHold struct {
	apply func(Config) // gives the dispatcher the channels of a configuration

	mu     sync.Mutex
	cfg    Config   // of the start or the last reload
	held   []string // ids
	expiry *time.Timer
}

// configure replaces the configuration.
func (h *channelHold) configure(cfg Config) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.cfg = cfg
	h.apply(h.withoutHeld())
}

// configured returns the configuration, with the URLs that are held.
func (h *channelHold) configured() Config {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.cfg
}

// Hold implements server.ChannelTester.
func (h *channelHold) Hold(ids []string) (configured []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	inUse := idsOf(h.withoutHeld().Notify)
	h.held = slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return slices.Contains(inUse, id) })
	if now := h.withoutHeld(); len(now.Notify) > len(inUse) { // only then, because it clears the channels' errors
		h.apply(now)
	}
	if h.expiry != nil {
		h.expiry.Stop()
	}
	if len(h.held) > 0 {
		h.expiry = time.AfterFunc(holdFor, func() { h.Hold(nil) })
	}
	return idsOf(h.cfg.Notify)
}

// withoutHeld returns the configuration for the dispatcher. The caller holds h.mu.
func (h *channelHold) withoutHeld() Config {
	cfg := h.cfg
	cfg.Notify = slices.DeleteFunc(slices.Clone(cfg.Notify), func(t notify.Target) bool {
		return slices.Contains(h.held, t.URL.ID())
	})
	return cfg
}

func idsOf(targets []notify.Target) []string {
	ids := make([]string, len(targets))
	for i, t := range targets {
		ids[i] = t.URL.ID()
	}
	return ids
}
