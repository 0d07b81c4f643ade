package events_test

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestLog_WatchedOutages(t *testing.T) {
	withComputer(t, "across a day without power, and a leap of the clock", func(c *computer) {
		want := func(least time.Duration) {
			c.t.Helper()
			watched, err := c.log.WatchedOutages([]uint64{2})
			testaid.NoError(c.t, err)
			if got := watched[2]; got < least || got > least+30*time.Second {
				c.t.Errorf("got %v, want about %v", got, least)
			}
		}
		want(0) // its first outage is over
		death := offline
		death.At = c.now()
		death.NodeID = 2
		c.log.Add(death)
		c.run(time.Hour)
		want(time.Hour)
		c.stop()
		<-time.After(day)
		c.start(0, awa.EventRebooted)
		c.run(time.Hour)
		want(2 * time.Hour)
		c.ahead.Store(int64(year))
		want(2 * time.Hour)
	})
}

func TestLog_WatchedOutages_deathWhileFlapping(t *testing.T) {
	withComputer(t, "it counts from the first restart", func(c *computer) {
		c.log.Add(awa.Event{At: c.now(), Kind: awa.EventFlapping, NodeID: 2, Node: offline.Node, Verdict: awa.Online})
		for range 3 {
			c.stop()
			c.start(0, awa.EventRebooted)
			c.run(time.Hour)
		}
		watched, err := c.log.WatchedOutages([]uint64{2})
		testaid.NoError(c.t, err)
		if got := watched[2].Round(time.Hour); got != 3*time.Hour {
			c.t.Errorf("got %v, want 3 h", got)
		}
	})
}
