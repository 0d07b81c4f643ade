package daemon_test

import (
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/agent/disks"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// fakeDisks has the faults of each agent's disks.
type fakeDisks struct{ byAgent sync.Map }

func (d *fakeDisks) set(i int, faults disks.Faults) { d.byAgent.Store(i, faults) }

func (d *fakeDisks) config(i int) disks.Config {
	return disks.Config{Interval: 20 * time.Millisecond, Fake: func() disks.Faults {
		stored, _ := d.byAgent.Load(i)
		faults, _ := stored.(disks.Faults)
		return faults
	}}
}

// awaitDiskFault waits until the last sweep of an agent has a code in the disks of node i, and returns that sweep.
func awaitDiskFault(t *testing.T, c *awatest.Cluster, at, i int, code awa.HealthCode) (status awa.ClusterStatus) {
	t.Helper()
	hasFault := func(n awa.NodeStatus) bool { return n.Node.Name == c.Name(i) && n.Disks[code] != "" }
	c.Wait(string(code), func() (err error) {
		status, err = c.Client().ClusterStatus(t.Context(), c.Addr(at), true)
		if err == nil && !slices.ContainsFunc(status.Nodes, hasFault) {
			err = fmt.Errorf("agent %d doesn't see it", at)
		}
		return err
	})
	return status
}

func TestDisks_fullVolumeIsOneAlarmAndStopsNothing(t *testing.T) {
	t.Parallel()
	for name, isOutboundOnly := range map[string]bool{"in a pair": false, "outbound-only": true} {
		t.Run(name, func(t *testing.T) {
			if isOutboundOnly {
				testaid.Slow(t)
			}
			t.Parallel()
			var fake fakeDisks
			chat := newNtfy(t)
			c := awatest.New(t, 2, awatest.Configure(func(i int, cfg *daemon.Config) {
				cfg.Disks = fake.config(i)
				cfg.Notify = chat.target(t, "")
				cfg.Web = "127.0.0.1:0"
				cfg.OutboundOnly = isOutboundOnly && i == 1
				cfg.StopReason = func() awa.StopReason { return awa.StopRestart } // or a slow start is an alarm
			}))
			c.WaitSame()
			fake.set(1, disks.Faults{awa.FileSystemFull: {Text: "/var/log has no space left"}})
			alarm := say.Of(awa.FileSystemFull)
			chat.awaitTitles(c, alarm.Headline("n1"))

			c.Stop(1)
			c.Start(1)
			for at := range c.Len() {
				status := awaitDiskFault(t, c, at, 1, awa.FileSystemFull)
				if slices.ContainsFunc(status.Health, func(c awa.Condition) bool { return c.Code == awa.FileSystemFull }) {
					t.Errorf("agent %d sends the code in health, where released programs would see it", at)
				}
			}
			awaitPage(t, c, 0, "/metrics", `code="FILESYSTEM_FULL"`)
			awaitPage(t, c, 0, "/", "/var/log has no space left")
			awaitPage(t, c, 0, "/check?node=n1", "AWA OK")
			if code, text := getPage(t, c, 0, "/check?node=n1&health=FILESYSTEM_FULL=critical"); code == http.StatusOK {
				t.Errorf("/check ignores the state that was set: %s", text)
			}

			fake.set(1, disks.Faults{awa.FileSystemFull: {Text: "/var/log has no space left, /home has no space left"}})
			twice := alarm.Headline("n1") + "; " + alarm.Headline("n1")
			chat.awaitTitles(c, twice)
			fake.set(1, nil)
			chat.awaitTitles(c, twice+"; "+alarm.End("n1"))
		})
	}
}

func TestDisks_onlyTheOwnDiskCostsTheVote(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	var fake fakeDisks
	c := awatest.New(t, 4, awatest.Configure(func(i int, cfg *daemon.Config) {
		cfg.Disks = fake.config(i)
		cfg.Web = "127.0.0.1:0"
	}))
	c.WaitVoters(3)
	for i := range c.Len() {
		fake.set(i, disks.Faults{awa.FileSystemFailed: {Text: "/srv was shut down"}, awa.FileSystemFull: {Text: "/tmp is full"}})
	}
	for i := range c.Len() {
		awaitDiskFault(t, c, 0, i, awa.FileSystemFailed)
	}

	for _, code := range []awa.HealthCode{awa.DiskFull, awa.DiskReadOnly} {
		sick := c.Leader()
		fake.set(sick, disks.Faults{code: {Text: "/data is unusable"}})
		c.Wait("the leader with "+string(code)+" is replaced", func() error {
			status, err := c.Client().ClusterStatus(t.Context(), c.Addr((sick+1)%c.Len()), true)
			if err == nil && (len(status.Voters) != 3 || slices.Contains(status.Voters, c.Name(sick))) {
				err = fmt.Errorf("the voters are %v", status.Voters)
			}
			return err
		})
		if status, text := getPage(t, c, sick, "/healthz"); status != http.StatusOK {
			t.Errorf("/healthz with %s: %d %s", code, status, text)
		}
		fake.set(sick, nil)
	}
}
