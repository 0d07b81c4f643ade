package probe

import (
	"context"
	"time"

	"are-we-alive/pkg/awa"
)

// ping returns the Prober for which a node is alive if it answers ICMP echo.
func ping(echo Echo) Prober {
	return func(ctx context.Context, n awa.Node, done func(Result)) {
		echo(ctx, n.Host, func(rtt time.Duration, lost bool, err error) {
			done(Result{Err: err, RTT: rtt, Lost: lost})
		})
	}
}
