package events_test

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// What heals itself within SetAfter is never told, nor its end, whoever leads meanwhile.
func TestNotifier_SetAfter(t *testing.T) {
	in(t, 3, 7, func(_ *testing.T, c *cluster) {
		for _, m := range c.agents {
			m.n.SetAfter(2 * time.Minute)
		}
		c.be(5, awa.Offline)
		c.sweep(20)
		c.be(5, awa.Online)
		c.sweep(40)
		c.want()
		c.be(5, awa.Offline)
		c.be(6, awa.Offline)
		c.sweep(1)
		c.be(7, awa.Offline)
		c.sweep(12)
		c.be(5, awa.Unreachable) // it is the same outage
		c.sweep(7)
		c.lead(1) // the leader before told nobody
		c.sweep(1)
		c.be(6, awa.Online)
		c.sweep(3)
		c.want()
		c.sweep(2)
		c.want("n2: 1 offline: n7; 1 unreachable: n5")
		c.be(5, awa.Online)
		c.sweep(2)
		c.want("n2: n5 online")
		c.sweep(15)
		c.lead(0)
		c.sweep(40)
		c.want()
	})
}

// People are told of the return of a node that went away under a maintenance that lasts until then, and of nothing else.
func TestNotifier_untilOnline(t *testing.T) {
	in(t, 3, 5, func(_ *testing.T, c *cluster) {
		c.statuses[4].Node.Maintenance = awa.MaintenanceUntilOnline(time.Now())
		c.sweep(5)
		c.be(5, awa.Offline)
		c.sweep(30)
		c.lead(1)
		c.sweep(5)
		c.want()
		c.be(5, awa.Online)
		c.sweep(3)
		c.statuses[4].Node.Maintenance = ""
		c.sweep(20)
		c.want("n2: n5 online")
		c.be(5, awa.Offline)
		c.sweep(3)
		c.want("n2: n5 offline: no answer")
		c.statuses[4].Node.Maintenance = awa.MaintenanceUntilOnline(time.Now())
		c.sweep(3)
		c.want("n2: n5 maintenance")
		c.be(5, awa.Online)
		c.sweep(3)
		c.want("n2: n5 online")
	})
}
