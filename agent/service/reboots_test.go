package service

import (
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
)

func TestRebootCount(t *testing.T) {
	type run struct {
		lasts     time.Duration
		why, want awa.StopReason
	}
	reboot := run{time.Minute, awa.StopReboot, awa.StopReboot}
	loop := run{29 * time.Minute, awa.StopReboot, awa.StopRebootLoop}
	restart := run{time.Second, awa.StopRestart, awa.StopRestart}
	for name, runs := range map[string][]run{
		"the fourth reboot is a loop": {reboot, reboot, restart, reboot, loop, loop},
		"restarts don't count":        {restart, restart, restart, restart, reboot},
		"half an hour ends the row":   {reboot, reboot, reboot, loop, {31 * time.Minute, awa.StopReboot, awa.StopReboot}, reboot},
		"so does a shutdown":          {reboot, reboot, reboot, {time.Minute, awa.StopShutdown, awa.StopShutdown}, reboot},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				for i, r := range runs {
					count, stop := countReboots(dir)
					time.Sleep(r.lasts) // simulated
					if got := count.record(r.why); got != r.want {
						t.Errorf("stop %d is announced as %s, want %s", i+1, string(got), string(r.want))
					}
					stop()
				}
			})
		})
	}
}
