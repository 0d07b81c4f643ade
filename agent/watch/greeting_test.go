package watch_test

import (
	"fmt"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
)

const (
	// frozenWithin is the documented 15 min, and the sweeps that follow.
	frozenWithin = 15*time.Minute + 20*time.Second
	// allHaveLearned is when each watcher has had its first greeting.
	allHaveLearned = 7 * time.Minute
)

// sshStory is a cluster that watches port 22 of t1.
type sshStory struct {
	*sim.World
	chat   *sim.Service
	agents []string
}

// playSSH plays a story, in which fail2ban's aggressive mode would not ban one address that all agents share.
func playSSH(t *testing.T, o sim.Options, play func(s sshStory)) {
	o.Ports = 1
	sim.Run(t, o, func(w *sim.World) {
		play(sshStory{w, w.AddChannel(sim.Channel{Name: "chat", IsShared: true}), w.Names()[:o.Agents]})
		const maxRetry, findTime = 5, 10 * time.Minute
		log := w.SSHLog("t1")
		for i := maxRetry - 1; i < len(log); i++ {
			if log[i].Sub(log[i-maxRetry+1]) <= findTime {
				w.T().Errorf("sshd has logged %d connections in %v, want fewer: %v", maxRetry, findTime, log)
			}
		}
	})
}

// wantVerdict checks the verdict on t1 at some agents, in the background and in a check.
func (s sshStory) wantVerdict(want awa.Verdict, agents ...string) {
	s.T().Helper()
	for _, agent := range agents {
		for _, st := range []*awa.ClusterStatus{s.Cached(agent).Status, s.Check(agent, sim.Usual).Status} {
			if n := st.Nodes[len(s.agents)]; n.Verdict != want {
				s.T().Fatalf("%s says that t1 is %s (%s), want %s", agent, n.Verdict, n.Error, want)
			}
		}
	}
}

// wantAlarmAndRecovery waits for the one alarm, lets the outage last, and ends it.
func (s sshStory) wantAlarmAndRecovery(meanwhile func()) {
	s.T().Helper()
	s.chat.Want(frozenWithin, "*t1 is offline*SSH doesn't answer*console*")
	s.wantVerdict(awa.Offline, s.agents...)
	meanwhile()
	s.chat.Want(5 * time.Minute)
	s.wantVerdict(awa.Offline, s.agents...)
	s.SetSSH("t1", sim.Greets)
	s.chat.Want(90*time.Second, "*t1 is back*")
	s.wantVerdict(awa.Online, s.agents...)
}

func (s sshStory) restartAll() {
	for _, agent := range s.agents {
		s.Stop(agent, awa.StopRestart)
		s.Start(agent)
		s.Advance(15 * time.Second)
	}
}

// The fault begins right after a greeting, so the next one is far away.
func TestServerWithoutGreetingIsOffline(t *testing.T) {
	for name, ssh := range map[string]sim.SSH{"frozen": sim.IsFrozen, "behind a gateway": sim.HangsUp} {
		for _, agents := range []int{1, 2, 5} {
			t.Run(fmt.Sprint(name, "/", agents), func(t *testing.T) {
				t.Parallel()
				playSSH(t, sim.Options{Agents: agents}, func(s sshStory) {
					s.LimitConnections("t1")
					s.Begin()
					for len(s.SSHLog("t1")) == 0 {
						s.chat.Want(time.Second)
					}
					s.SetSSH("t1", ssh)
					s.wantAlarmAndRecovery(func() {})
					for _, agent := range s.agents {
						if events := s.Events(agent, "t1"); len(events) != 3 {
							s.T().Errorf("%s has the events %v, want its first answer, one outage and its end", agent, events)
						}
					}
				})
			})
		}
	}
}

func TestHealthySSHGetsFewConnections(t *testing.T) {
	playSSH(t, sim.Options{Agents: 5}, func(s sshStory) {
		s.Begin()
		s.chat.Want(allHaveLearned)
		s.restartAll()
		s.chat.Want(20 * time.Minute)
		if log := s.SSHLog("t1"); len(log) != 5 {
			s.T().Errorf("sshd has logged %v, want one connection of each watcher, and two since the restart", log)
		}
	})
}

func TestStuckConnectionOfOneWatcherIsNoOutage(t *testing.T) {
	playSSH(t, sim.Options{Agents: 3}, func(s sshStory) {
		s.Begin()
		s.Advance(allHaveLearned)
		s.StallSSH("n1", "t1")
		s.Advance(2 * frozenWithin)
		s.wantVerdict(awa.Unreachable, "n1")
		s.wantVerdict(awa.Online, "n2", "n3")
	})
}

func TestFreezeOutlastsRestarts(t *testing.T) {
	for _, agents := range []int{1, 4} {
		playSSH(t, sim.Options{Agents: agents}, func(s sshStory) {
			s.Begin()
			s.chat.Want(allHaveLearned)
			s.SetSSH("t1", sim.IsFrozen)
			s.restartAll() // before anybody has noticed
			s.wantAlarmAndRecovery(s.restartAll)
		})
	}
}

func TestSparesThatStoodInLeaveNoConnection(t *testing.T) {
	playSSH(t, sim.Options{Agents: 5}, func(s sshStory) {
		s.Begin()
		s.Advance(allHaveLearned)
		s.SetSSH("t1", sim.IsFrozen)
		s.Advance(frozenWithin)
		s.PowerOff("n1", "n2")
		s.Advance(2 * time.Minute)
		s.PowerOn("n1", "n2")
		s.Advance(3 * time.Minute)
		s.wantVerdict(awa.Offline, s.agents...)
		s.SetSSH("t1", sim.Greets)
		s.Advance(time.Minute)
		s.wantVerdict(awa.Online, s.agents...)
	})
}

func TestAgentThatMissedTheFreezeLearnsOfIt(t *testing.T) {
	for _, agents := range []int{4, 6} {
		playSSH(t, sim.Options{Agents: agents}, func(s sshStory) {
			s.Begin()
			s.PowerOff("n4")
			s.Advance(allHaveLearned)
			s.SetSSH("t1", sim.IsFrozen)
			s.Advance(frozenWithin)
			s.PowerOn("n4")
			s.Advance(time.Minute)
			s.wantVerdict(awa.Offline, s.agents...)
		})
	}
}

func TestFrozenServerIsBackAfterReboot(t *testing.T) {
	playSSH(t, sim.Options{Agents: 4}, func(s sshStory) {
		s.Begin()
		s.chat.Want(allHaveLearned)
		s.SetSSH("t1", sim.IsFrozen)
		s.chat.Want(frozenWithin, "*t1 is offline*")
		s.PowerOff("t1")
		s.PowerOn("t1")
		s.SetSSH("t1", sim.Greets)
		s.chat.Want(90*time.Second, "*t1 is back*")
	})
}

func TestFreezeIsFoundIfFirstWatcherHasNoRoute(t *testing.T) {
	playSSH(t, sim.Options{Agents: 4}, func(s sshStory) {
		s.Block("n1", "t1", true)
		s.Begin()
		s.Advance(allHaveLearned)
		s.SetSSH("t1", sim.IsFrozen)
		s.chat.Take(0)
		s.chat.Want(frozenWithin, "*t1 is offline*SSH doesn't answer*")
		s.wantVerdict(awa.Offline, s.agents...)
		s.SetSSH("t1", sim.Greets)
		s.Advance(time.Minute)
		s.wantVerdict(awa.Online, s.agents[1:]...)
	})
}

func TestFreezeIsFoundIfFirstWatcherDiesWithIt(t *testing.T) {
	playSSH(t, sim.Options{Agents: 4}, func(s sshStory) {
		s.Begin()
		s.Advance(allHaveLearned)
		s.SetSSH("t1", sim.IsFrozen)
		s.PowerOff("n1")
		s.Advance(frozenWithin)
		s.wantVerdict(awa.Offline, s.agents[1:]...)
	})
}

func TestFreezeIsFoundInBranch(t *testing.T) {
	playSSH(t, sim.Options{Agents: 4, OutboundOnly: 2}, func(s sshStory) {
		s.Label("site", "b", "n3", "n4")
		s.WatchFrom("t1", "b")
		s.Begin()
		s.chat.Want(4 * time.Minute)
		s.SetSSH("t1", sim.IsFrozen)
		s.wantAlarmAndRecovery(func() {})
	})
}

func TestPortThatNeverGreetedStaysOnline(t *testing.T) {
	for _, ssh := range []sim.SSH{sim.IsFrozen, sim.HangsUp} {
		playSSH(t, sim.Options{Agents: 2}, func(s sshStory) {
			s.SetSSH("t1", ssh)
			s.Begin()
			s.chat.Want(20 * time.Minute)
			s.wantVerdict(awa.Online, s.agents...)
		})
	}
}

// The trouble begins before a greeting is due, and is over when a second attempt has followed.
func TestBrieflyMissingGreetingTellsNobody(t *testing.T) {
	for _, ssh := range []sim.SSH{sim.IsFrozen, sim.HangsUp} {
		playSSH(t, sim.Options{Agents: 1}, func(s sshStory) {
			s.Begin()
			s.chat.Want(4 * time.Minute)
			s.chat.Want(time.Until(s.SSHLog("t1")[0].Add(13*time.Minute - time.Second)))
			s.SetSSH("t1", ssh)
			s.chat.Want(55 * time.Second)
			s.SetSSH("t1", sim.Greets)
			s.chat.Want(2 * time.Minute)
			if events, log := s.Events("n1", "t1"), s.SSHLog("t1"); len(events) > 1 || len(log) != 2 {
				s.T().Errorf("got the events %v and the greetings %v, want no outage and two greetings", events, log)
			}
		})
	}
}

// 12 s is the shortest interval at which fail2ban bans nobody.
func TestShortIntervalFindsFreezeSooner(t *testing.T) {
	playSSH(t, sim.Options{Agents: 3, TCPInterval: 12 * time.Second}, func(s sshStory) {
		s.Begin()
		s.chat.Want(20 * time.Minute)
		s.SetSSH("t1", sim.IsFrozen)
		s.chat.Want(frozenWithin*12/30+15*time.Second, "*t1 is offline*")
		s.SetSSH("t1", sim.Greets)
		s.chat.Want(90*time.Second, "*t1 is back*")
	})
}
