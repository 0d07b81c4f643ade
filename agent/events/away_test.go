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
