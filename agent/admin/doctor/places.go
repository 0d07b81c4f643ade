package doctor

import (
	"context"
	"net"
	"slices"
	"sync"

	"are-we-alive/pkg/awa"
)

// maxCallers is how many hosts findPlaces asks.
const maxCallers = 50

// findPlaces locates agents that don't answer at their listed address, by pinging the hosts that are connected to the
// local agent. It returns their actual addresses by uid.
func (e *exam) findPlaces(ctx context.Context) map[string]string {
	places := map[string]string{}
	missing := map[string]awa.Node{}
	for _, a := range e.answers() {
		// Try only this agent's port number, which almost all agents share, so that no host is port-scanned.
		if !a.own && a.node.UID != "" && a.node.Port == e.Port && !e.isWell(a) {
			missing[a.node.UID] = a.node
		}
	}
	if len(missing) == 0 {
		return places
	}
	ctx, cancel := context.WithTimeout(ctx, oneCall)
	defer cancel()
	callers := e.Callers(e.Addr)
	var (
		pings sync.WaitGroup
		mu    sync.Mutex
	)
	for _, host := range callers[:min(len(callers), maxCallers)] {
		pings.Go(func() {
			self, err := e.Ask.Ping(ctx, awa.Addr(host, e.Port), true)
			n, isMissing := missing[self.UID]
			if err != nil || !isMissing || leadsTo(ctx, n.Host, host) {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			places[self.UID] = host
		})
	}
	pings.Wait()
	return places
}

// leadsTo reports whether host resolves to addr.
func leadsTo(ctx context.Context, host, addr string) bool {
	found, _ := net.DefaultResolver.LookupHost(ctx, host) // on error, found is empty
	return slices.Contains(found, addr)
}
