package resolve

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"
)

// nameServerPatience is how long a name server can take for a query before the next one is asked too. Go's resolver
// alone waits 5 s for each query, which is longer than a check can take.
const nameServerPatience = 300 * time.Millisecond

var errSlowServer = errors.New("the name server is slow")

// lookupPastSlowServers looks host up with the system's name servers, to which dial connects. Each time one of them is
// slow, a further lookup starts without the slow ones.
//
// The first lookup to find addresses wins. Only the lookup with all servers can fail, because a later server can lack
// the names of an earlier one.
func lookupPastSlowServers(ctx context.Context, dial Dial, host string) ([]string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		addrs []string
		err   error
	}
	results := make(chan result, 1)
	slowServers := make(chan string)

	lookup := func(skipped []string) {
		resolver := Resolver{Dial: watchQueries(dial, skipped, slowServers)}
		addrs, err := resolver.LookupHost(ctx, host)
		if err == nil || len(skipped) == 0 {
			select {
			case results <- result{addrs, err}:
			default: // another lookup has won
			}
		}
	}
	go lookup(nil)
	var slow []string
	for {
		select {
		case r := <-results:
			return r.addrs, r.err
		case server := <-slowServers:
			if !slices.Contains(slow, server) {
				slow = append(slow, server)
				go lookup(slices.Clone(slow))
			}
		}
	}
}

// watchQueries returns a Dial for a resolver that fails at once for the skipped servers, and reports the slow ones.
// Go's resolver dials once for each query, with a context that ends with the query.
func watchQueries(dial Dial, skipped []string, slow chan<- string) Dial {
	return func(query context.Context, network, server string) (net.Conn, error) {
		if slices.Contains(skipped, server) {
			return nil, errSlowServer
		}
		timer := time.AfterFunc(nameServerPatience, func() {
			select {
			case slow <- server:
			case <-query.Done():
			}
		})
		context.AfterFunc(query, func() { timer.Stop() })
		return dial(query, network, server)
	}
}
