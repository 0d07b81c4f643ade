package api

import (
	"context"
	"net"
	"time"

	"are-we-alive/pkg/resolve"
)

// withRedial returns a Dial that opens a second connection if the first is slow, and keeps the one that is ready first.
//
// Linux normally resends a lost packet after 200 ms, but after about 3 s if the connection has also lost its SYN.
// withRedial makes at most two attempts, because a rate-limiting firewall can block a client that makes more.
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
		second := time.AfterFunc(resolve.AttemptDelay, func() {
			if conn, err := dial(ctx, network, addr); err == nil { // only the first attempt decides a failure
				offer(conn, nil)
			}
		})
		defer second.Stop()
		winner := <-results
		return winner.conn, winner.err
	}
}
