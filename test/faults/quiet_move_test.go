//go:build system && quiet

package faults

import (
	"syscall"
	"testing"
	"time"
)

// A running server and a device get new addresses, and DNS follows 5 s later. That wakes nobody.
func TestQuiet_move(t *testing.T) {
	const dnsFollows, alarmWithin = 5 * time.Second, time.Minute
	c := newCluster(t)
	r := newReceiver(c)
	r.subscribe()
	for _, a := range c.agents {
		a.signal(syscall.SIGHUP)
	}
	device := c.net.addHost("device", 20)
	c.names.set("device.awa.test", device.addr)
	c.edit(c.n(1), "node", "add", "device", "device.awa.test", "--ping")
	c.awaitOK()
	<-time.After(alarmWithin) // until no connection is new

	for name, move := range map[string]struct {
		*host
		to string
	}{"n4.awa.test": {c.n(4).host, subnet + "44"}, "device.awa.test": {device, subnet + "120"}} {
		move.readdress(move.to)
		move.addr = move.to
		time.AfterFunc(dnsFollows, func() { c.names.set(name, move.to) })
	}
	<-time.After(alarmWithin)
	c.awaitOK()
	if messages := r.all(); len(messages) > 0 {
		t.Errorf("%d messages arrived, first %v, want none", len(messages), messages[0])
	}
}
