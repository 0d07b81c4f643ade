package watch_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
)

// checkTime is the time limit that check_awa sends by default.
const checkTime = 3900 * time.Millisecond

// withSites runs a test for each kind of node without an agent, with one agent and with five. The last of five is no
// watcher.
func withSites(t *testing.T, test func(s *site)) {
	for _, agents := range []int{1, 5} {
		for _, kind := range []awa.NodeKind{awa.KindTCP, awa.KindPing} {
			t.Run(fmt.Sprint(kind, " ", agents), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newSite(t, agents)
					if kind == awa.KindPing {
						s.host = s.host.WithTCP(nil).WithPing()
						s.answersPing = true
					}
					test(s)
				})
			})
		}
	}
}

// wantQuickChecks checks a node from every agent, alone and with all others, and returns the verdicts.
func (s *site) wantQuickChecks(n awa.Node) map[awa.Verdict]bool {
	s.Helper()
	verdicts := map[awa.Verdict]bool{}
	for range 8 {
		for _, a := range s.running() {
			whole := a.alive().SweepShared(0, checkTime)
			began := time.Now()
			named := a.alive().SweepNamed(0, []string{n.Name}, checkTime)
			if took := time.Since(began); whole.Took > time.Second || took > time.Second {
				s.Fatalf("checks at %s took %v and %v, want a second at most", a.node.Name, whole.Took, took)
			}
			verdicts[whole.Nodes[n.ID-1].Verdict] = true
			verdicts[named.Nodes[0].Verdict] = true
		}
		advance(1700 * time.Millisecond)
	}
	return verdicts
}

func (s *site) wantOnly(verdicts map[awa.Verdict]bool, want awa.Verdict) {
	s.Helper()
	if len(verdicts) != 1 || !verdicts[want] {
		s.Errorf("verdicts %v, want only %s", verdicts, want)
	}
}

func TestHurry_nodeKnownToBeDown(t *testing.T) {
	withSites(t, func(s *site) {
		s.startAll()
		advance(10 * time.Second)
		s.setHostState(hostOff)
		advance(time.Minute)
		s.wantOnly(s.wantQuickChecks(s.host), awa.Offline)

		s.setHostState(hostUp)
		advance(6 * time.Second)
		s.wantOnly(s.wantQuickChecks(s.host), awa.Online)
	})
}

func TestHurry_agentKnownToBeDown(t *testing.T) {
	for _, agents := range []int{2, 5} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t, agents)
			s.startAll()
			advance(10 * time.Second)
			s.agents[0].kill()
			advance(10 * time.Second)
			s.wantOnly(s.wantQuickChecks(s.agents[0].node), awa.Offline)

			s.agents[0].install()
			if st := s.agents[1].alive().SweepShared(0, checkTime).Nodes[0]; st.Verdict != awa.Online {
				t.Errorf("the first check after its return: %s, want online", statusText(st))
			}
		})
	}
}

// A node under maintenance is not waited for even at the moment of its death, and only a full ping declares it dead.
func TestHurry_maintenance(t *testing.T) {
	withSites(t, func(s *site) {
		s.host.Maintenance = time.Now().Add(time.Hour).Format(time.RFC3339)
		s.rtt = 1500 * time.Millisecond
		s.startAll()
		advance(10 * time.Second)
		s.wantOnly(s.wantQuickChecks(s.host), awa.Online)

		s.setHostState(hostOff)
		s.wantQuickChecks(s.host)
		advance(time.Minute)
		s.wantOnly(s.wantQuickChecks(s.host), awa.Offline)
	})
}

func TestHurry_slowNodeReturnsDuringConstantChecks(t *testing.T) {
	withSites(t, func(s *site) {
		s.rtt = 2500 * time.Millisecond
		s.setHostState(hostOff)
		s.startAll()
		advance(20 * time.Second)
		s.setHostState(hostUp)
		returned := time.Now()
		for s.agents[len(s.agents)-1].check().Verdict != awa.Online {
			if time.Since(returned) > 15*time.Second {
				s.Fatal("it is not online 15 s after its return")
			}
			advance(10 * time.Millisecond)
		}
	})
}

func TestHurry_nodeThatWasOnlineKeepsItsTime(t *testing.T) {
	withSites(t, func(s *site) {
		s.rtt = 2500 * time.Millisecond
		s.startAll()
		advance(10 * time.Second)
		for range 30 {
			if st := s.agents[0].check(); st.Verdict != awa.Online || st.Background {
				s.Fatalf("a check says %s, from the background: %v; want online by its own ping",
					statusText(st), st.Background)
			}
			advance(2 * time.Second)
		}
	})
}

// Quick checks can follow each other more closely than slow ones.
func TestHurry_silentPortGetsNoMoreAttempts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1)
		s.setHostState(hostOff)
		s.startAll()
		advance(10 * time.Second)
		a := s.agents[0]
		a.connects.Store(0)
		for end := time.Now().Add(time.Minute); time.Now().Before(end); {
			a.check()
		}
		if got := a.connects.Load(); got > 44 {
			t.Errorf("%d connections in a minute, want two in 3 s", got)
		}
	})
}
