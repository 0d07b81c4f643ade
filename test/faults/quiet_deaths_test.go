//go:build system && quiet

package faults

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// death is a way for a server to die, and how soon the cluster promises to notice.
type death struct {
	name           string
	cause          func(*service)
	criticalWithin time.Duration
	messageWithin  time.Duration
}

// silence is the death of a whole server. It still answers ARP, so that not even the gateway reports an error.
func silence() death {
	dropAll := func(s *service) { s.host.iptables("-I", "INPUT", "-j", "DROP") }
	return death{name: "fell silent", cause: dropAll, criticalWithin: 45 * time.Second, messageWithin: time.Minute}
}

// closedPort is the death of the daemon alone.
func closedPort() death {
	kill := func(s *service) { s.kill() }
	return death{name: "closed its port", cause: kill, criticalWithin: 90 * time.Second, messageWithin: 90 * time.Second}
}

// killAfterNextProbe kills each server just after a probe has found it online, so that the next one is far away.
func killAfterNextProbe(t *testing.T, servers []*watched) {
	t.Helper()
	const answered = 100 * time.Millisecond // a probe has its answer by then
	began := time.Now()
	tick := time.NewTicker(answered)
	defer tick.Stop()
	for alive := slices.Clone(servers); len(alive) > 0; <-tick.C {
		if time.Since(began) > time.Minute {
			t.Fatalf("%s was not probed for a minute", alive[0].name)
		}
		alive = slices.DeleteFunc(alive, func(s *watched) bool {
			probes := s.probes()
			last := probes[len(probes)-1].arrived
			if last.Before(began) || time.Since(last) < answered {
				return false
			}
			s.death.cause(s.service)
			s.died = time.Now()
			return true
		})
	}
}

// wantAlarmInTime waits until check_awa is CRITICAL for the dead server at every agent and a message has named it. It
// checks how long after the death that was.
func (s *watched) wantAlarmInTime(c *cluster, checks *pollers, r *receiver) {
	t := c.t
	t.Helper()
	var critical []time.Duration
	var notified time.Duration
	testaid.Await(t, 3*time.Minute, func() error {
		critical = nil
		answers := checks.soFar()
		for _, a := range c.agents {
			i := slices.IndexFunc(answers, func(w witnessed) bool { return w.asked == a.name && w.isCriticalFor(s.name) })
			if i < 0 {
				return fmt.Errorf("%s %s, but check_awa is not CRITICAL for it at %s", s.name, s.death.name, a.name)
			}
			critical = append(critical, answers[i].ended.Sub(s.died))
		}
		messages := r.about(s.name)
		if len(messages) == 0 {
			return fmt.Errorf("%s %s, but no message names it", s.name, s.death.name)
		}
		notified = messages[0].arrived.Sub(s.died)
		return nil
	})
	first, last := slices.Min(critical), slices.Max(critical)
	t.Logf("%s %s: CRITICAL after %.1f s at the first agent and %.1f s at the last, message after %.1f s",
		s.name, s.death.name, first.Seconds(), last.Seconds(), notified.Seconds())
	if first < 0 || last > s.death.criticalWithin {
		t.Errorf("%s: want CRITICAL at every agent within %v of the death", s.name, s.death.criticalWithin)
	}
	if notified < 0 || notified > s.death.messageWithin {
		t.Errorf("%s: want the message within %v of the death", s.name, s.death.messageWithin)
	}
}

// about returns the messages to a URL that name a node.
func (r *receiver) about(node string) []message {
	return slices.DeleteFunc(r.all(), func(m message) bool {
		return m.title == "" || !strings.Contains(m.title+m.body, node)
	})
}
