package notify

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/notify/delivery"
)

func TestFreshSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var takes time.Duration
		dial := func(context.Context, string, string) (net.Conn, error) {
			<-time.After(takes)
			conn, _ := net.Pipe()
			return conn, nil
		}
		send := freshSender(dial, func(dial delivery.Dial) sender {
			return func(ctx context.Context, _ delivery.Text) error {
				_, err := dial(ctx, "tcp", "service:443")
				return err
			}
		})
		for i, step := range []struct {
			seconds   time.Duration
			isDropped bool
		}{{3, false}, {7, true}, {7, false}, {7, false}, {0, false}, {7, true}} {
			takes = step.seconds * time.Second
			err := send(t.Context(), delivery.Text{})
			if _, pauses := errors.AsType[*delivery.BusyError](err); pauses != step.isDropped || pauses != (err != nil) {
				t.Errorf("text %d, connected after %v: %v, want it dropped: %t", i, takes, err, step.isDropped)
			}
		}
	})
}
