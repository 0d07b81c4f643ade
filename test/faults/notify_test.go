//go:build system && !only

package faults

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// Any server with a working uplink sends the alarm. If none has one, the alarm goes out when an uplink returns.
func TestNotify(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	r := newReceiver(c)
	for _, a := range c.agents {
		a.configure(map[string]string{"notify": "ntfy://" + r.addr + ntfyPath + "?disabletls=yes"})
		a.signal(syscall.SIGHUP)
	}
	leader := c.awaitLeader()
	others := c.except(leader)
	r.dropFrom(leader.host)
	others[0].powerOff()
	t.Logf("%v after the death, people hear of it by another agent", r.awaitOnly(say.Offline(others[0].name)))
	r.cutOff()
	others[1].kill()
	// Each agent says so when none has a way.
	c.awaitNotNotified(leader, leader.name+`[^.]*`, true)
	r.clearFirewall()
	r.dropFrom(leader.host)
	r.awaitOnly(say.Offline(others[0].name), say.Offline(others[1].name))
	// An agent that starts doesn't know that the service has just been away, and would report the others' last failure.
	c.awaitNotNotified(leader, `[^.]*`, false)
	others[0].start()
	r.awaitOnly(say.Offline(others[0].name), say.Offline(others[1].name), say.Back(others[0].name))
	r.compare()
}

// awaitNotNotified waits until an agent says, or stops saying, that the nodes of a pattern can't send notifications.
func (c *cluster) awaitNotNotified(asked *agent, nodes string, want bool) {
	c.t.Helper()
	cannotSend := regexp.MustCompile(say.Pattern(say.Of(awa.NotNotified).Headline, nodes))
	testaid.Await(c.t, 2*time.Minute, func() error {
		if got := c.ask(asked); cannotSend.MatchString(got.Text) != want {
			return fmt.Errorf("%s", got.Text)
		}
		return nil
	})
}

// awaitOnly waits until exactly these titles have arrived, ignoring durations and repeats. It
// returns how long that took.
func (r *receiver) awaitOnly(want ...string) time.Duration {
	r.t.Helper()
	began := time.Now()
	testaid.Await(r.t, 4*time.Minute, func() error {
		var got []string
		for _, title := range r.titles() {
			title, _, _ = strings.Cut(title, " after ")
			got = append(got, title)
		}
		if !slices.Equal(slices.Compact(got), want) {
			return fmt.Errorf("people were told %q, want %q", r.titles(), want)
		}
		return nil
	})
	return time.Since(began)
}
