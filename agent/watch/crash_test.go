package watch_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

const crashed = "its server rebooted unexpectedly (crash or power loss)"

// crash lets a node answer as if its agent had just returned from a crash. Its clock is ahead by the given time, and
// it was last known to run some time ago, where 0 means unknown.
func (s *scene) crash(n awa.Node, boot string, ahead, ago time.Duration) reply {
	now := time.Now().Add(ahead)
	crash := &awa.Crash{Back: now.Unix(), Boot: boot}
	if ago > 0 {
		crash.At = now.Add(-ago).Unix()
	}
	s.editAnswer(n, func(a *awa.Self) {
		a.Instance = "after-" + boot
		a.Boot = boot
		a.Time = now.Unix()
		a.TimeMS = now.UnixMilli()
		a.Started = now.Unix()
		a.Crash = crash
	})
	return answers
}

// crashText has the times of a node's crash since the start of the scene.
func (s *scene) crashText(st awa.NodeStatus) string {
	if st.Crash == nil {
		return "none"
	}
	at := "unknown"
	if st.Crash.At != 0 {
		at = time.Unix(st.Crash.At, 0).Sub(s.began).String()
	}
	return fmt.Sprint(at, " to ", time.Unix(st.Crash.Back, 0).Sub(s.began))
}

func TestMonitor_crash_betweenTwoSweeps(t *testing.T) {
	for name, c := range map[string]struct {
		after, ahead, ago time.Duration
		want              string
	}{
		"the last answer is the best time":     {after: 5 * time.Second, ago: time.Minute, want: "0s to 5s"},
		"its clock is wrong":                   {after: 5 * time.Second, ahead: time.Hour, ago: time.Second, want: "0s to 5s"},
		"the node knows better":                {after: time.Hour, ago: time.Minute, want: "59m0s to 1h0m0s"},
		"nobody knows":                         {after: time.Hour, want: "unknown to 1h0m0s"},
		"only a node with a wrong clock knows": {after: time.Hour, ahead: -time.Hour, ago: time.Minute, want: "unknown to 1h0m0s"},
	} {
		t.Run(name, func(t *testing.T) {
			withTwoNodes(t, func(s *scene) {
				advance(c.after)
				event := fmt.Sprintf("%v n2 rebooted after %[1]v away %[1]v: %s", c.after, crashed)
				st := s.sweepAfter(0, s.crash(s.list[1], "boot2", c.ahead, c.ago), event)
				s.want("crash", s.crashText(st), c.want)
			})
		})
	}
}

func TestMonitor_crash_afterOutage(t *testing.T) {
	withTwoNodes(t, func(s *scene) {
		s.sweepAfter(5, refuses, "5s n2 offline after 5s: "+down)
		advance(235 * time.Second)
		st := s.sweepAfter(0, s.crash(s.list[1], "boot2", 0, 0), "4m0s n2 rebooted after 3m55s: "+crashed)
		s.want("crash", s.crashText(st), "0s to 4m0s")

		// Neither a restart nor a clean reboot reports the crash again.
		s.sweepAfter(0, s.restarted("c", "boot2", 0), "4m0s n2 restarted: its agent was restarted")
		s.sweepAfter(0, s.restarted("d", "boot3", 0), "4m0s n2 rebooted: its server was rebooted")
		st = s.sweepAfter(0, s.restarted("e", "boot4", 0), "4m0s n2 rebooted: its server was rebooted")
		s.want("the same crash", s.crashText(st), "0s to 4m0s")
	})
}

func TestMonitor_crash_maintenanceDismissesIt(t *testing.T) {
	withTwoNodes(t, func(s *scene) {
		s.list[1].Maintenance = time.Now().Add(time.Hour).Format(time.RFC3339)
		s.crash(s.list[1], "boot2", 0, 0)
		s.sweep()
		s.list[1].Maintenance = ""
		s.want("after the maintenance", s.sweep()[1].Crash.Dismissed, true)
		s.crash(s.list[1], "boot3", 0, 0)
		s.want("the next crash", s.sweep()[1].Crash.Dismissed, false)
	})
}

func TestMonitor_Events_killedAndAnnounced(t *testing.T) {
	withTwoNodes(t, func(s *scene) {
		last := func() awa.Event { return s.events[len(s.events)-1] }
		s.w.RecordGoodbye(s.list[1].UID, "a", awa.StopReboot)
		s.restarted("b", "boot2", 0)
		s.sweep()
		s.want("stop reason", last().StopReason, awa.StopReboot)

		s.editAnswer(s.list[1], func(a *awa.Self) { a.Killed = &awa.Kill{Result: "oom-kill"} })
		s.restarted("c", "boot2", 0)
		s.sweep()
		s.want("stop reason", string(last().StopReason), "")
		s.want("why", last().Why, "its agent was killed (out of memory)")
	})
}

func TestMonitor_crash_inALongList(t *testing.T) {
	withCluster(t, 500, func(s *scene) {
		mine, outside := s.resetReports()
		rack := outside[:60] // more than one sweep pings
		for _, n := range append([]awa.Node{mine[1]}, rack...) {
			s.crash(n, "boot2", 0, 0)
		}
		s.editAnswer(mine[0], func(a *awa.Self) { a.Ailing = ids(rack) })
		s.runFor(2 * time.Second)
		known := 0
		for _, st := range s.runFor(2 * time.Second).Nodes {
			if st.Crash != nil {
				known++
			}
		}
		s.want("known to have crashed", known, len(rack)+1)
		s.want("reported as ailing", slices.Contains(s.w.Rumors().Ailing, mine[1].ID), true)
	})
}
