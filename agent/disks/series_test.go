package disks

import (
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
)

const srvNeedsFsck = "/srv had an error and needs fsck"

// failingDisk is a server with an ext4 at /srv that the kernel never gives up on.
type failingDisk struct {
	*server
	log         errorLog
	isUnmounted bool
}

func newFailingDisk(t *testing.T) *failingDisk {
	d := &failingDisk{}
	d.restart(t)
	return d
}

// restart starts a new agent.
func (d *failingDisk) restart(t *testing.T) {
	d.server = newServer(t)
	d.collector.list = func() ([]fileSystem, error) {
		if d.isUnmounted {
			return nil, nil
		}
		return []fileSystem{{device: "a", kind: "ext4", points: []string{"/srv"}, errorLog: d.log}}, nil
	}
	d.Begin(t.Context())
}

// fail makes some reads fail, and then waits and checks the fault.
func (d *failingDisk) fail(reads int64, wait time.Duration, want string) {
	d.t.Helper()
	if d.log.count == 0 {
		d.log.first = time.Now()
	}
	d.log.count += reads
	d.log.last = time.Now()
	d.wait(wait, want)
}

func (d *failingDisk) wait(wait time.Duration, want string) {
	d.t.Helper()
	for range wait / defaultInterval {
		time.Sleep(defaultInterval) // simulated: the time between two looks
		d.look(d.t.Context(), confirmations)
	}
	d.after(0, awa.FileSystemFailed, want)
}

func TestMonitor_ignoresErrorsThatPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newFailingDisk(t)
		for range 5 {
			d.fail(1, defaultInterval, "")
		}
		d.wait(6*seriesGap, "")
		d.fail(1, time.Minute, "")
		d.restart(t)
		d.wait(time.Hour, "")
		d.fail(20, time.Hour, "")
	})
}

func TestMonitor_reportsErrorsThatKeepComing(t *testing.T) {
	for name, end := range map[string]func(*failingDisk){
		"until they stop": func(d *failingDisk) { d.wait(2*time.Hour, "") },
		"until it is mounted again": func(d *failingDisk) {
			d.isUnmounted = true
			d.wait(defaultInterval, srvNeedsFsck)
			d.isUnmounted = false
			d.wait(time.Minute, "")
		},
		"until an fsck": func(d *failingDisk) {
			d.log = errorLog{}
			d.wait(time.Minute, "")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newFailingDisk(t)
				d.fail(1, 30*time.Second, "")
				d.fail(1, 30*time.Second, "")
				d.fail(1, 30*time.Second, srvNeedsFsck)
				d.wait(24*time.Hour, srvNeedsFsck)
				d.restart(t)
				d.wait(0, srvNeedsFsck)
				d.fail(1, time.Minute, srvNeedsFsck)
				d.log = errorLog{count: d.log.count + 1} // damaged data
				d.wait(24*time.Hour, srvNeedsFsck)
				end(d)
			})
		})
	}
}
