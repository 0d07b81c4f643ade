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
)

// TestEvents_broken has an on_event script that the system can't run. All agents say so when they start, and when they
// read their configuration again. What happened meanwhile is told once the script is repaired.
func TestEvents_broken(t *testing.T) {
	t.Parallel()
	told := newNotices(t)
	works, err := os.ReadFile(told.program)
	if err != nil {
		t.Fatal(err)
	}
	write(t, told.program, strings.TrimPrefix(string(works), "#!/bin/sh\n"))
	c := newCluster(t, 3, "--on-event", told.program)
	says := func(why string) {
		t.Helper()
		for _, a := range c.agents {
			a.log.wait(t, 20*time.Second, func(l logLine) bool {
				return l.Msg == "people can't be notified" && strings.Contains(l.Error, why)
			}, a.ended)
		}
	}
	says("does not begin with #!")
	write(t, told.program, strings.ReplaceAll(string(works), "\n", "\r\n"))
	for _, a := range c.agents {
		a.signal(syscall.SIGHUP)
	}
	says("has Windows line ends")
	c.awaitVoters(3)
	_, others := c.awaitLeader("")
	others[0].kill()
	testaid.Await(t, 30*time.Second, func() error {
		if r := run(t, "check_awa", "-H", others[1].addr(), "-k", "", "-vv"); !strings.Contains(r.out, "NOT_NOTIFIED") ||
			!strings.Contains(r.out, others[0].name+" offline") {
			return errors.New(r.out)
		}
		return nil
	})
	told.await(0)
	told.write(strings.TrimPrefix(string(works), "#!/bin/sh\n"))
	told.awaitAll(others[0])
}
