package daemon

import (
	"context"
	"slices"
	"sync"
	"time"

	"are-we-alive/agent/list/backoff"
	"are-we-alive/pkg/awa"
)

// An outbound-only agent connects to an agent at the address in Config.Join that leads to it, such as a forwarded port.
// All other code keeps using the listed address, and each ping still verifies who answers.

const (
	// routeRetry is how often an address is tried while its agent doesn't answer, or while no agent does.
	routeRetry = 3 * time.Second
	// rareRetry is how often an address is tried that has never answered.
	rareRetry = 5 * time.Minute
)

// reroute implements api.ClientConfig.Reroute.
func (d *Daemon) reroute(addr string) string {
	for uid, route := range d.routes.Range {
		if n, _ := d.store.Agent(uid.(string)); n.Addr() == addr {
			return route.(string)
		}
	}
	return addr
}

// keepRoutes calls findRoutes until ctx ends.
func (d *Daemon) keepRoutes(ctx context.Context) error {
	triedAll := time.Now()
	for d.cfg.OutboundOnly && backoff.Wait(ctx, routeRetry) == nil {
		triesAll := d.watch.Last().Isolated || time.Since(triedAll) >= rareRetry
		if triesAll {
			triedAll = time.Now()
		}
		d.findRoutes(ctx, triesAll)
	}
	return nil
}

// findRoutes drops the route to a silent agent that answers at its listed address. With triesAll, it also finds out where
// each address in Config.Join leads.
func (d *Daemon) findRoutes(ctx context.Context, triesAll bool) {
	if !d.cfg.OutboundOnly {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, routeRetry)
	defer cancel()
	var pings sync.WaitGroup
	defer pings.Wait()
	for uid := range d.routes.Range {
		n, isListed := d.store.Agent(uid.(string))
		if seen, _ := d.seen(n); isListed && !seen.Online {
			pings.Go(func() {
				if self, _, _ := d.reach(ctx, n.Addr()); self.UID == n.UID {
					d.routes.Delete(uid)
				}
			})
		}
	}
	for _, addr := range d.joinAddrs() {
		isListed := slices.ContainsFunc(d.store.Agents(), func(n awa.Node) bool { return n.Addr() == addr })
		if triesAll && !isListed {
			pings.Go(func() {
				if self, err := d.client.Ping(ctx, addr, false); err == nil {
					d.routes.Store(self.UID, addr)
				}
			})
		}
	}
}
