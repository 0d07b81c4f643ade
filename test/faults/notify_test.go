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
	cannotSend := regexp.MustCompile(say.Pattern(say.Of(awa.NotNotified).Headline, leader.name+`[^.]*`))
	testaid.Await(t, 2*time.Minute, func() error {
		if got := c.ask(leader); !cannotSend.MatchString(got.Text) {
			return fmt.Errorf("%s", got.Text)
		}
		return nil
	})
	r.clearFirewall()
	r.dropFrom(leader.host)
	r.awaitOnly(say.Offline(others[0].name), say.Offline(others[1].name))
	others[0].start()
	r.awaitOnly(say.Offline(others[0].name), say.Offline(others[1].name), say.Back(others[0].name))
	r.compare()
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
