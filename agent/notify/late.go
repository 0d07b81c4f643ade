package notify

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"are-we-alive/agent/notify/delivery"
)

// lateConnection is longer than a connection takes that has lost two packets.
const lateConnection = 4 * time.Second

var errLate = errors.New("the network has just returned, so the message is written again")

// freshSender returns a sender that drops a text that has waited for the network, because it may be untrue by now. The
// error asks for a pause that is enough for a sweep. On a link that is always slow, that happens only once.
func freshSender(dial delivery.Dial, sendWith func(delivery.Dial) sender) sender {
	var wasLate atomic.Bool
	return func(ctx context.Context, text delivery.Text) error {
		var isDropped atomic.Bool
		send := sendWith(func(ctx context.Context, network, addr string) (net.Conn, error) {
			began := time.Now()
			conn, err := dial(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			isLate := time.Since(began) > lateConnection
			if !wasLate.Swap(isLate) && isLate {
				isDropped.Store(true)
				return nil, errors.Join(errLate, conn.Close())
			}
			return conn, nil
		})
		err := send(ctx, text)
		if err != nil && isDropped.Load() {
			return &delivery.BusyError{RetryAfter: minPause, Err: errLate}
		}
		return err
	}
}
