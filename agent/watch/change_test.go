package watch_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

const (
	down         = "the host answers, its agent is not running (connection refused)"
	stopped      = "n2 stopped: by systemd, to start it again"
	notRestarted = "its agent was stopped (by systemd, to start it again)"
)

// wantEvents compares the events since the last call, except for each node's first result.
func (s *scene) wantEvents(want ...string) {
	s.Helper()
	var lines []string
	for _, e := range s.events {
		if e.Before != "" || e.Verdict == "" || e.Lasted != 0 {
			line := fmt.Sprintf("%v %s %s after %v away %v: %s", e.At.Sub(s.began), e.Node, e.Kind, time.Duration(e.Lasted),
				time.Duration(e.Away), e.Why)
			lines = append(lines, strings.TrimSuffix(strings.NewReplacer(" after 0s", "", " away 0s", "").Replace(line), ": "))
		}
	}
	s.want("events", strings.Join(lines, "\n"), strings.Join(want, "\n"))
	s.events = nil
}

// sweepAfter waits, sweeps with n2 replying r, and compares the events. It returns the status of n2.
func (s *scene) sweepAfter(seconds time.Duration, r reply, events ...string) awa.NodeStatus {
	s.Helper()
	advance(seconds * time.Second)
	s.setReplies(s.list[1], r)
	st := s.sweep()[1]
	s.wantEvents(events...)
	return st
}

// restarted gives n2's agent a new instance and boot id, and an uptime in seconds. It returns a successful reply.
func (s *scene) restarted(instance, boot string, up int64) reply {
	s.editAnswer(s.list[1], func(a *awa.Self) { a.Instance, a.Boot, a.Time, a.Started = instance, boot, 1e9, 1e9-up })
	return answers
}

// withTwoNodes runs a test with two nodes, which were online in a first sweep.
func withTwoNodes(t *testing.T, test func(s *scene)) {
	withCluster(t, 2, func(s *scene) {
		s.sweepAfter(0, s.restarted("a", "boot1", 3600))
		test(s)
	})
}

func TestMonitor_Events_restart(t *testing.T) {
	withTwoNodes(t, func(s *scene) {
		since := func(st awa.NodeStatus, want string) { s.want("online since", st.Since.Sub(s.began), want) }
		since(s.sweepAfter(10, s.restarted("b", "boot1", 4), "10s n2 restarted after 10s away 6s: its agent was restarted"), "6s")
		s.sweepAfter(10, answers)
		s.sweepAfter(0, refuses, "20s n2 offline after 14s: "+down)
		since(s.sweepAfter(30, s.restarted("c", "boot2", 5), "50s n2 rebooted after 30s: its server was rebooted"), "50s")
		// An answer can lack the start time and the boot id. An agent whose clock was set back reports a
		// start time in the future.
		since(s.sweepAfter(3, s.restarted("d", "", 1e9), "53s n2 restarted after 3s away 3s: its agent was restarted"), "53s")
		since(s.sweepAfter(3, s.restarted("e", "", -1e9), "56s n2 restarted after 3s away 3s: its agent was restarted"), "56s")
	})
}

func TestMonitor_Goodbye(t *testing.T) {
	withTwoNodes(t, func(s *scene) {
		for _, uid := range []string{s.list[1].UID, s.list[1].UID, "somebody"} { // it may be sent twice
			s.w.RecordGoodbye(uid, "a", awa.StopShutdown)
		}
		s.want("while it answers", s.sweepAfter(0, answers, "0s n2 stopped: by systemd, the server is shutting down").Goodbye, nil)
		st := s.sweepAfter(1, refuses, "1s n2 offline after 1s: its agent was stopped (by systemd, the server is shutting down)")
		s.want("goodbye", st.Goodbye, &awa.Goodbye{At: s.began, Reason: awa.StopShutdown, Instance: "a"})
		s.sweepAfter(60, s.restarted("b", "boot2", 1), "1m1s n2 rebooted after 1m0s: its server was rebooted")
		s.want("of an earlier start", s.sweepAfter(1, refuses, "1m2s n2 offline after 1s: "+down).Goodbye, nil)
	})
}

func TestMonitor_Goodbye_addressOfTemporaryNodeIsReused(t *testing.T) {
	for name, test := range map[string]struct {
		ephemeral string
		why       awa.StopReason
		want      awa.Verdict
	}{
		"temporary, shut down": {"72h", awa.StopShutdown, awa.Offline},
		"temporary, rebooting": {"72h", awa.StopReboot, awa.Mismatch},
		"permanent, shut down": {"", awa.StopShutdown, awa.Mismatch},
	} {
		runCase(t, name, 2, func(s *scene) {
			s.list[1].Ephemeral = test.ephemeral
			s.sweepAfter(0, s.restarted("a", "boot1", 3600))
			s.w.RecordGoodbye(s.list[1].UID, "a", test.why)
			s.answerAs(s.list[1], awa.Self{UID: observer.UID[1:] + "0", Name: "next"})
			st := s.sweep()[1]
			s.want("verdict", st.Verdict, test.want)
			s.want("it has left", st.HasLeft(), test.want == awa.Offline)
		})
	}
}

// An agent that announces a restart gets a grace period before it is reported offline.
func TestMonitor_Goodbye_restart(t *testing.T) {
	withTwoNodes(t, func(s *scene) {
		advance(10 * time.Second)
		s.w.RecordGoodbye(s.list[1].UID, "a", awa.StopRestart)
		s.sweepAfter(0, refuses, "10s "+stopped)
		s.want("asked live", s.sweepAfter(20, refuses).Verdict, awa.Offline)
		s.sweepAfter(5, s.restarted("b", "boot1", 1), "35s n2 restarted after 10s away 25s: its agent was restarted")

		// A second goodbye doesn't extend the grace period.
		s.w.RecordGoodbye(s.list[1].UID, "b", awa.StopRestart)
		s.sweepAfter(5, refuses, "35s "+stopped)
		s.sweepAfter(20, refuses)
		s.w.RecordGoodbye(s.list[1].UID, "b2", awa.StopRestart)
		s.sweepAfter(10, refuses, "40s n2 offline after 5s: "+notRestarted)
		s.sweepAfter(10, s.restarted("c", "boot1", 1), "1m20s n2 restarted after 40s: its agent was restarted")

		// If the same process answers again, that was an outage and not a restart.
		s.w.RecordGoodbye(s.list[1].UID, "c", awa.StopRestart)
		s.sweepAfter(10, refuses, "1m20s "+stopped)
		s.sweepAfter(10, answers, "1m30s n2 offline after 10s: "+notRestarted, "1m40s n2 online after 10s")
	})
}

func TestMonitor_Flapping(t *testing.T) {
	withTwoNodes(t, func(s *scene) {
		s.sweepAfter(5, refuses, "5s n2 offline after 5s: "+down)
		s.sweepAfter(5, answers, "10s n2 online after 5s")
		s.sweepAfter(5, refuses, "15s n2 offline after 5s: "+down)
		s.sweepAfter(5, answers, "20s n2 online after 5s")
		s.sweepAfter(5, refuses, "25s n2 offline after 5s: "+down)
		s.sweepAfter(5, answers, "30s n2 flapping after 5s: 6 changes in 10 min, now online")
		for range 9 {
			s.sweepAfter(4, refuses)
			s.sweepAfter(6, answers)
		}
		s.want("changes", s.sweepAfter(299, answers).Flapping, 24)
		s.want("changes", s.sweepAfter(1, answers, "7m0s n2 settled after 6m30s away 54s: online for 5 min").Flapping, 0)
		s.sweepAfter(5, refuses, "7m5s n2 offline after 5m5s: "+down)
	})
}

// Six changes in ten minutes are flapping.
func TestMonitor_Flapping_window(t *testing.T) {
	for span, changes := range map[time.Duration]int{10 * time.Minute: 6, 10*time.Minute + 5: 0} {
		withTwoNodes(t, func(s *scene) {
			for i := range 6 {
				advance(span / 5)
				s.setReplies(s.list[1], []reply{refuses, answers}[i%2])
				s.sweep()
			}
			s.want(fmt.Sprint("changes in ", span), s.sweep()[1].Flapping, changes)
		})
	}
}

// An agent that keeps crashing is flapping too. It settles if it finally stays offline.
func TestMonitor_Flapping_restarts(t *testing.T) {
	withTwoNodes(t, func(s *scene) {
		for i := range 10 {
			advance(5 * time.Second)
			s.restarted(fmt.Sprint("crash", i), "boot1", 1)
			s.sweep()
		}
		s.events = s.events[5:]
		s.sweepAfter(5, refuses, "30s n2 flapping after 6s away 4s: 6 changes in 10 min, now online: "+
			"its agent was restarted")
		// It was away for 4 s before each of the last four starts, and for 5 minutes at the end.
		s.sweepAfter(300, refuses, "5m55s n2 settled after 5m25s away 5m16s: offline for 5 min")
	})
}

// While a node is flapping, an announced restart counts as away only for as long as it takes.
func TestMonitor_Flapping_goodbye(t *testing.T) {
	withTwoNodes(t, func(s *scene) {
		for i := range 6 {
			s.setReplies(s.list[1], []reply{refuses, answers}[i%2])
			s.sweep()
		}
		advance(time.Minute)
		s.w.RecordGoodbye(s.list[1].UID, "a", awa.StopRestart)
		s.events = nil
		s.sweepAfter(0, refuses)
		s.sweepAfter(5, s.restarted("b", "boot1", 1))
		s.sweepAfter(300, answers, "6m5s n2 settled after 6m5s away 5s: online for 6 min 5 s")
	})
}

// An administrator who restarts an agent or reboots its server again and again doesn't make it flap.
func TestMonitor_Flapping_announced(t *testing.T) {
	for _, reason := range []awa.StopReason{awa.StopRestart, awa.StopReboot, awa.StopSignal} {
		withTwoNodes(t, func(s *scene) {
			for i := range 10 {
				s.w.RecordGoodbye(s.list[1].UID, s.selfs[s.list[1].Addr()].Instance, reason)
				if i%2 == 0 { // otherwise it is back before the next sweep
					s.setReplies(s.list[1], refuses)
					s.sweep()
				}
				s.setReplies(s.list[1], s.restarted(fmt.Sprint("instance", i), "boot1", 1))
				advance(5 * time.Second)
				s.want("changes that count", s.sweep()[1].Flapping, 0)
			}
		})
	}
}

// A local check flaps, and settles, by the rule for nodes.
func TestMonitor_Flapping_check(t *testing.T) {
	withCluster(t, 1, func(s *scene) {
		reports := func(state awa.CheckState) awa.CheckResult {
			self := selfOf(s.list[0])
			self.Checks = []awa.CheckResult{{Name: "disk", State: state}}
			s.answerAs(s.list[0], self)
			advance(5 * time.Second)
			return s.sweep()[0].Checks[0]
		}
		reports(awa.CheckOK)
		began := reports(awa.CheckWarning).Since
		s.want("the start of the failure", began, time.Now().Unix())
		s.want("the start after it got worse", reports(awa.CheckCritical).Since, began)
		for _, state := range []awa.CheckState{awa.CheckPending, awa.CheckOK, awa.CheckCritical, awa.CheckOK} {
			s.want("changes before it flaps", reports(state).Flapping, 0)
		}
		s.want("changes", reports(awa.CheckCritical).Flapping, 6)
		s.want("changes", reports(awa.CheckOK).Flapping, 7)
		advance(5 * time.Minute)
		s.want("changes after it has settled", reports(awa.CheckOK).Flapping, 0)
	})
}

// A Monitor remembers verdicts across its own restart. A node that doesn't return from its restart is reported once, even
// if this agent restarted meanwhile, for example during a cluster-wide upgrade.
func TestMonitor_Events_after_a_restart(t *testing.T) {
	withTwoNodes(t, func(s *scene) {
		life := func(seconds time.Duration, events ...string) awa.NodeStatus {
			s.Helper()
			st := s.runFor(seconds * time.Second).Nodes[1]
			s.wantEvents(events...)
			s.w = nil
			return st
		}
		life(10)
		s.restarted("b", "boot2", 5)
		life(10, "10s n2 rebooted after 10s: its server was rebooted")
		s.watcher().RecordGoodbye(s.list[1].UID, "b", awa.StopRestart)
		s.setReplies(s.list[1], refuses)
		life(10, "20s "+stopped)
		life(60, "30s n2 offline after 25s: "+notRestarted)
		s.want("goodbye", life(60).Goodbye.Reason, awa.StopRestart)
	})
}
