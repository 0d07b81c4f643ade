package daemon_test

import (
	"context"
	"fmt"
	"net"
	"reflect"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/awatest"
)

// awaitOneReport waits until some agents give the same report since a time, from the records of the first three agents
// except those that are stopped.
func awaitOneReport(c *awatest.Cluster, since time.Time, asked []int, stopped ...int) {
	var records, unanswered []string
	for i := range 3 {
		if slices.Contains(stopped, i) {
			unanswered = append(unanswered, c.Name(i))
		} else {
			records = append(records, c.Name(i))
		}
	}
	c.Wait("one report", func() error {
		q := awa.AvailabilityQuery{Since: []time.Time{since}, Until: time.Now(), Outages: true}
		var first awa.Availability
		for _, i := range asked {
			got, err := c.Client().CombinedAvailability(context.Background(), c.Addr(i), q)
			if i == asked[0] {
				first = got
			}
			if slices.ContainsFunc(got.Nodes, func(n awa.NodeAvailability) bool {
				return (n.Uptimes[0].Down() > 0) != (len(n.Outages) > 0)
			}) {
				return fmt.Errorf("the outages of %s don't match its downtimes: %+v", c.Name(i), got)
			}
			isWhole := slices.Equal(slices.Sorted(slices.Values(got.Records)), records) && slices.Equal(got.Unanswered, unanswered)
			if err != nil || !isWhole || !reflect.DeepEqual(got, first) || got.Nodes[0].Uptimes[0].Online == 0 {
				return fmt.Errorf("%s reports %+v (%v), and %s %+v", c.Name(i), got, err, c.Name(asked[0]), first)
			}
		}
		return nil
	})
}

func TestCombinedAvailability_isTheSameAtEveryAgent(t *testing.T) {
	t.Parallel()
	since := time.Now()
	var blocked atomic.Pointer[string] // the address to which agent 0 can't connect
	c := awatest.New(t, 3, awatest.Configure(func(i int, cfg *daemon.Config) {
		dial := cfg.Dial
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if to := blocked.Load(); i == 0 && to != nil && addr == *to {
				return nil, &net.OpError{Op: "dial", Err: syscall.EHOSTUNREACH}
			}
			return dial(ctx, network, addr)
		}
	}))
	blocked.Store(new(c.Addr(2)))
	c.Stop(0)
	c.Start(0)
	awaitOneReport(c, since, []int{0, 1, 2})
	blocked.Store(nil)
	c.Stop(1)
	awaitOneReport(c, since, []int{0, 2}, 1)
}

func TestCombinedAvailability_ofAnOutboundOnlyAgent(t *testing.T) {
	t.Parallel()
	since := time.Now()
	c := newFirewalled(t, 4)
	c.setOutboundOnly(3, true)
	awaitOneReport(c.Cluster, since, []int{0, 3})
}
