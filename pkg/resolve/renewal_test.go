package resolve

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestRenew_noticesANewEntryInTheHostsFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isInHostsFile atomic.Bool
		n := NewNames(nil)
		n.dial = func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
		n.lookup = func(ctx context.Context, r Resolver, _ string) ([]string, error) {
			if !isInHostsFile.Load() {
				r.Dial(ctx, "udp", "name server")
			}
			return []string{"192.0.2.1"}, nil
		}
		n.Keep(func() map[string]bool { return nil })
		defer n.Close()
		for _, isListed := range []bool{false, true, false} {
			isInHostsFile.Store(isListed)
			<-time.After(time.Minute)
			_, last, err := n.Renew(t.Context(), "shop.test", Renewal{Before: time.Now(), Wait: time.Minute})
			if err != nil || last.UsedNameServer == isListed {
				t.Errorf("in the hosts file: %t; got %+v, %v", isListed, last, err)
			}
		}
	})
}
