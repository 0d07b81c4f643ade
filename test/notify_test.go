//go:build system

package test

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/test/program"
)

// TestEvents_broken has an on_event script that the system can't run. All agents say so when they start, and when they
// read their configuration again. What happened meanwhile is told once the script is repaired.
func TestEvents_broken(t *testing.T) {
	t.Parallel()
	told := newNotices(t)
	works, err := os.ReadFile(told.program)
	testaid.NoError(t, err)
	write(t, told.program, strings.TrimPrefix(string(works), "#!/bin/sh\n"))
	c := newCluster(t, 3, "--on-event", told.program)
	says := func(why string) {
		t.Helper()
		for _, a := range c.agents {
			a.Log.Wait(t, 20*time.Second, func(l program.LogLine) bool {
				return l.Msg == "people can't be notified" && strings.Contains(l.Error, why)
			}, a.Ended)
		}
	}
	says("does not begin with #!")
	write(t, told.program, strings.ReplaceAll(string(works), "\n", "\r\n"))
	for _, a := range c.agents {
		a.Signal(syscall.SIGHUP)
	}
	says("has Windows line ends")
	c.awaitVoters(3)
	_, others := c.awaitLeader("")
	others[0].Kill()
	testaid.Await(t, 30*time.Second, func() error {
		if r := program.Run(t, "check_awa", "-H", others[1].Addr(), "-k", "", "-vv"); !strings.Contains(r.Out, "NOT_NOTIFIED") ||
			!strings.Contains(r.Out, others[0].Name+" offline") {
			return errors.New(r.Out)
		}
		return nil
	})
	told.await(0)
	told.write(strings.TrimPrefix(string(works), "#!/bin/sh\n"))
	told.awaitAll(others[0])
}
