package watch_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// With a long list, an agent publishes the nodes that it misses before it asks for second opinions, unless the fault may
// be its own.
func TestMonitor_Rumors_early(t *testing.T) {
	for name, c := range map[string]struct {
		self reply // to the agent's ping of its own address
		late time.Duration
		want int
	}{
		"one is dead":                      {answers, 0, 1},
		"and the agent can't reach itself": {blackHole, 0, 1},
		"and the agent was just not late":  {answers, 200*ms - 1, 1},
		"and the agent was late":           {answers, 200 * ms, 0},
	} {
		runCase(t, name, 300, func(s *scene) {
			mine, outside := s.resetReports()
			own := &s.list[outside[0].ID-1]
			own.UID = observer.UID
			s.answerAs(*own, s.self)
			s.useProber(&prober{after: time.Second})
			s.jumpClock(1500*ms, c.late)
			s.runFor(time.Second)
			s.setReplies(mine[0], blackHole)
			s.setReplies(*own, c.self)
			s.runFor(1500 * ms) // pings take 1 s, and second opinions another one
			s.want("it tells that it misses", s.w.Rumors().Sees, ids(mine[:c.want]))
		})
	}
}

// An agent reports which nodes have a health code. It ignores the codes of a wrong agent at a node's address.
func TestMonitor_Rumors_ailing(t *testing.T) {
	withCluster(t, 4, func(s *scene) {
		s.editAnswer(s.list[0], func(a *awa.Self) { a.Checks = []awa.CheckResult{{State: awa.CheckOK}} })
		s.editAnswer(s.list[1], func(a *awa.Self) { a.Health = []awa.HealthCode{awa.DiskFull} })
		s.editAnswer(s.list[2], func(a *awa.Self) { a.Health, a.UID = []awa.HealthCode{awa.DiskFull}, "stranger" })
		s.editAnswer(s.list[3], func(a *awa.Self) { a.Checks = []awa.CheckResult{{State: awa.CheckPending}} })
		s.runFor(ms)
		s.want("it tells", s.w.Rumors(), watch.Rumors{Sees: []uint64{3}, Ailing: []uint64{2, 4}})
	})
}

// An agent finds out whether others can reach it from their ping answers, and confirms that by asking for fresh pings.
func TestMonitor_NotReached(t *testing.T) {
	own := []uint64{1}
	for name, c := range map[string]struct {
		sees [][]uint64 // Sees in the ping answers of n2, n3 and n4
		now  []int      // the agents whose fresh ping succeeds
		want string     // the agents that can't reach this one
		asks int        // how many are asked for a fresh ping
	}{
		"all see it":               {[][]uint64{{}, {}, {}}, nil, "", 0},
		"one does not":             {[][]uint64{own, {}, {}}, nil, "", 0},
		"two do not":               {[][]uint64{own, own, {}}, nil, "n2 n3", 2},
		"none does":                {[][]uint64{own, {7, 1}, own}, nil, "n2 n3 n4", 3},
		"none did, and all do now": {[][]uint64{own, own, own}, []int{2, 3, 4}, "", 3},
		"one does now":             {[][]uint64{own, own, own}, []int{3}, "n2 n3 n4", 3},
		"one of two does not":      {[][]uint64{own, {}, nil}, nil, "", 0},
		"one of two does now":      {[][]uint64{own, own, {}}, []int{3}, "", 2},
		"they have not looked yet": {[][]uint64{nil, nil, nil}, nil, "", 0},
		"one has looked":           {[][]uint64{nil, own, nil}, nil, "n3", 1},
		"others are not seen":      {[][]uint64{{4}, {2}, {}}, nil, "", 0},
	} {
		runCase(t, name, 4, func(s *scene) {
			s.self = selfOf(s.list[0])
			p := s.useProber(&prober{})
			for i, sees := range c.sees {
				s.editAnswer(s.list[i+1], func(a *awa.Self) { a.Sees = sees })
			}
			for _, i := range c.now {
				p.see = append(p.see, s.list[i-1])
			}
			s.runFor(time.Second)
			s.want("not reached by", strings.Join(s.w.NotReached().By, " "), c.want)
			s.want("agents asked", p.asked.Load(), c.asks)
			s.resetReports()
			s.runFor(time.Second)
			s.want("once all see it", s.w.NotReached(), diagnosis.NotReached{})
		})
	}
}

// The agent logs when others can't reach it, when its address changes meanwhile, and when they reach it again. It logs
// nothing if it is stopped while it asks. It waits one and a half ping timeouts for the fresh pings.
func TestMonitor_NotReached_log(t *testing.T) {
	withCluster(t, 2, func(s *scene) {
		s.self = selfOf(s.list[0])
		s.reportMissing(s.list[1:], s.list[:1])
		p := s.useProber(&prober{after: 1499 * ms})
		s.runFor(20 * time.Second)
		s.runFor(time.Second)
		s.wantLog(1, `can't reach this server" addr=10.0.0.1:25483 by=[n2] of=1 stage=connect`)
		s.list[0].Host = "10.9.9.9"
		s.answerAs(s.list[0], s.self)
		s.runFor(20 * time.Second)
		s.wantLog(1, `can't reach this server" addr=10.9.9.9:`)
		p.after = 1501 * ms
		s.runFor(20 * time.Second)
		s.wantLog(1, `can reach this server again" addr=10.9.9.9:`)
	})
}

// Some pings only the named nodes, and asks for second opinions only on those.
func TestMonitor_Some(t *testing.T) {
	withCluster(t, 300, func(s *scene) {
		p := s.useProber(&prober{see: s.list, only: 7})
		some := func(nodes, pings int, names ...string) watch.Result {
			s.Helper()
			clear(s.attempts)
			l := s.watcher().SweepNamed(1, names, 0)
			s.want("nodes", len(l.Nodes), nodes)
			s.want("pings", s.pings(s.list...), pings)
			return l
		}
		some(300, 300, "n5") // before the first sweep
		s.runFor(time.Second)
		s.want("online since", some(2, 2, "N5", "n9", "unknown").Nodes[0].Since, s.began)
		s.setAllReplies(s.list[6:9], refuses)
		l := some(2, 2, "n7", "n9")
		if l.Isolated || l.Nodes[0].Verdict != awa.Unreachable || l.Nodes[1].Verdict != awa.Offline || l.Nodes[1].Asked != 3 {
			s.Errorf("the sweep gives %+v, want n1 unreachable, n2 offline by 3 opinions, and no isolation", l)
		}
		s.want("nodes of the last background sweep", len(s.w.Last().Nodes), 300)

		// Requests beyond the limit get what is known, and cause no pings.
		clear(s.attempts)
		s.setReplies(s.list[9], blackHole)
		concurrently(600, func(i int) { s.w.SweepNamed(1, []string{"n10", fmt.Sprint("unknown", i)}, 0) })
		wantBetween(s, "attempts for 600 requests", s.pings(s.list[9]), 2, 2*256)
		s.want("pings of other nodes", s.pings(s.list...)-s.pings(s.list[9]), 0)

		// If no agent replies, it pings a dozen of them.
		p.mute = s.list
		s.setAllReplies(s.list, refuses)
		s.want("isolated", some(13, 14, "n299").Isolated, true)
	})
}

// A caller who asks for one node with a time limit gets the verdict in time.
func TestMonitor_Some_within(t *testing.T) {
	for _, within := range []time.Duration{500 * ms, 900 * ms, 1700 * ms, 3700 * ms, time.Minute} {
		for _, ping := range []time.Duration{time.Second, 2 * time.Second} {
			// The mute agents fail slowly, so a second sweep with the full time limit would be late.
			for _, p := range []*prober{{}, {mute: nodes(5), after: time.Second}} {
				runCase(t, fmt.Sprint(within, ping, p.after), 5, func(s *scene) {
					s.cfg.OpinionClient, s.cfg.PingTimeout = p, ping
					s.runFor(time.Second)
					s.setReplies(s.list[0], blackHole)
					want := awa.Offline
					isTooShort := 3*within/4 < ping/4
					if isTooShort {
						want = awa.Unjudged // an earlier answer does not stand in for silence
					}
					got := s.w.SweepNamed(1, []string{"n1"}, within).Nodes[0]
					s.want("verdict", got.Verdict, want)
					s.want("from the background", got.Background, false)
					wantBetween(s, "took", s.now()-time.Second, 0, within)
				})
			}
		}
	}
}

func TestMerge(t *testing.T) {
	is := func(id uint64, v awa.Verdict) awa.NodeStatus {
		return awa.NodeStatus{Node: awa.Node{ID: id}, Verdict: v}
	}
	before := []awa.NodeStatus{is(2, awa.Offline), is(4, awa.Offline), is(5, awa.Offline)}
	since := []awa.NodeStatus{is(1, awa.Online), is(3, awa.Online), is(4, awa.Online), is(9, awa.Online)}
	want := []awa.NodeStatus{since[0], before[0], since[1], since[2], before[2], since[3]}
	for _, n := range []int{3, 4} { // either list ends first
		if got := watch.Merge(before, since[:n]); !reflect.DeepEqual(got, want[:n+2]) {
			t.Errorf("Merge = %+v, want %+v", got, want[:n+2])
		}
	}
}
