package api

import (
	"context"
	"net"
	"time"
)

// withRedial returns a Dial that opens a second connection if the first is slow, and keeps the one that is ready first.
//
// Linux resends a lost SYN after a second, and that connection then waits about three seconds for every other lost
// packet. A connection without a lost SYN waits 200 ms. There is no third attempt, because firewalls count them.
func withRedial(dial Dial) Dial {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		type result struct {
			conn net.Conn
			err  error
		}
		results := make(chan result)
		returned := make(chan struct{})
		defer close(returned)
		offer := func(conn net.Conn, err error) {
			select {
			case results <- result{conn, err}:
			case <-returned:
				if err == nil {
					conn.Close()
				}
			}
		}
		go func() { offer(dial(ctx, network, addr)) }()
		second := time.AfterFunc(attemptDelay, func() {
			if conn, err := dial(ctx, network, addr); err == nil { // only the first attempt decides a failure
				offer(conn, nil)
			}
		})
		defer second.Stop()
		winner := <-results
		return winner.conn, winner.err
	}
}
