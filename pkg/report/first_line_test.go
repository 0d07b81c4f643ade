package report_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

// silent and refusing are what most dead nodes are.
func silent(st awa.ClusterStatus, i int)   { kill(st, i, awa.StageConnect, "no answer within 1s") }
func refusing(st awa.ClusterStatus, i int) { kill(st, i, awa.StageConnect, "connection refused") }

// site makes a cluster with names as people choose them, of which five of six nodes have a rack of twelve.
func site(name string, n int) awa.ClusterStatus {
	st := cluster(n)
	for i := range st.Nodes {
		st.Nodes[i].Node.Name = fmt.Sprintf(name, i+1)
		st.Nodes[i].Node.Labels = map[string]string{"env": "prod"}
		if i < n/6*5 {
			st.Nodes[i].Node.Labels["rack"] = fmt.Sprintf("r%d", i/12+1)
		}
	}
	st.Agent, st.Leader, st.Voters = st.Nodes[0].Node.Name, st.Nodes[0].Node.Name, nil
	return st
}

func slow(st awa.ClusterStatus, i int) { st.Nodes[i].Skew = -5 * time.Minute }

func unknown(st awa.ClusterStatus, i int) { kill(st, i, awa.StageResolve, "no such host") }

// each has something happen to nodes in a row.
func each(st awa.ClusterStatus, from, to int, happens func(awa.ClusterStatus, int)) {
	for i := from; i < to; i++ {
		happens(st, i)
	}
}

// few and many are sites that happened to.
func few(n int, happened func(awa.ClusterStatus)) awa.ClusterStatus {
	st := site("web%d", n)
	happened(st)
	return st
}

func many(n int, happened func(awa.ClusterStatus)) awa.ClusterStatus {
	st := site("app%03d", n)
	happened(st)
	return st
}

func unreachable(st awa.ClusterStatus, i int, seenBy ...string) {
	silent(st, i)
	st.Nodes[i].Verdict, st.Nodes[i].Asked, st.Nodes[i].SeenBy = awa.Unreachable, 3, seenBy
}

func calling(st awa.ClusterStatus, i int) {
	unreachable(st, i)
	st.Nodes[i].Asked = 0
}

func locked(st awa.ClusterStatus, i int) {
	kill(st, i, awa.StageTLS, awa.OtherKey+"81bf508d) than its caller (c2cb3afd): use the same key file on both sides")
	st.Nodes[i].Verdict = awa.Mismatch
}

// ailing adds health codes.
func ailing(st awa.ClusterStatus, agent string, codes ...awa.HealthCode) awa.ClusterStatus {
	for _, code := range codes {
		st.Health = append(st.Health, awa.Condition{Code: code, Agent: agent, Text: code.Of(agent)})
	}
	return st
}

// noDNS is what an agent sees that can't look up names, and perhaps a node that is dead.
func noDNS(dead bool) awa.ClusterStatus {
	st := few(3, func(awa.ClusterStatus) {})
	if dead {
		st = few(4, func(st awa.ClusterStatus) { refusing(st, 3) })
	}
	each(st, 1, 3, unknown)
	for i := 1; i < 3; i++ {
		st.Nodes[i].Verdict, st.Nodes[i].Node.UID = awa.Unreachable, "an agent's"
	}
	st.Isolated = true
	st.Health = []awa.Condition{{Code: awa.Isolated, Agent: "web1", Text: "web1 can't resolve web2, web3: fix its DNS"}}
	return st
}

// The first line is what wakes somebody up.
func TestText(t *testing.T) {
	lost := few(5, func(st awa.ClusterStatus) {
		silent(st, 1)
		silent(st, 2)
	})
	lost.Voters = []string{"web1", "web2", "web3"}
	alone := few(3, func(st awa.ClusterStatus) {
		silent(st, 1)
		silent(st, 2)
	})
	alone.Isolated = true
	prod := few(2, func(awa.ClusterStatus) {})
	prod.ClusterName = "prod-eu"
	for _, test := range []struct {
		name string
		st   awa.ClusterStatus
		want string
	}{
		{"fresh pair", ailing(few(2, func(awa.ClusterStatus) {}), "web1", awa.LastMajority, awa.NoKey), "2 nodes online"},
		{"no apostrophe", ailing(site("web%d", 3), "web2", awa.NotReached), "Others cannot reach web2 (3 nodes online)"},
		{"one calls", few(3, func(st awa.ClusterStatus) { calling(st, 1) }),
			"web2 unreachable from web1, its own calls arrive (2 of 3 online)"},
		{"two call", few(5, func(st awa.ClusterStatus) { each(st, 1, 3, calling) }),
			"web2, web3 unreachable from web1, their own calls arrive (3 of 5 online)"},
		{"one of two keys", few(2, func(st awa.ClusterStatus) { locked(st, 1) }),
			"web2 mismatch: the agent there has another key than its caller (1 of 2 online)"},
		{"one dead", few(5, func(st awa.ClusterStatus) {
			refusing(st, 4)
			st.Nodes[4].Asked = 3
		}), "web5 offline: server up, agent not running (4 of 5 online)"},
		{"a rack", many(40, func(st awa.ClusterStatus) {
			each(st, 12, 24, silent)
			kill(st, 12, awa.StageConnect, "no route to host")
		}),
			"rack=r2 offline: no answer from all 12, app013-app024 (28 of 40 online)"},
		{"3 of 300", many(300, func(st awa.ClusterStatus) {
			refusing(st, 41)
			silent(st, 120)
			unknown(st, 233)
		}), "3 of 300 offline: app042 agent not running, app121 no answer, app234 name unknown"},
		{"a cut", few(5, func(st awa.ClusterStatus) { unreachable(st, 3, "web2", "web3", "web5") }),
			"web4 unreachable from web1, 3 others reach it (4 of 5 online)"},
		{"majority lost, disk full", ailing(lost, "web4", awa.DiskFull, awa.NoMajority),
			"web2, web3 offline: no answer. Disk of web4 full. Node list read-only (3 of 5 online)"},
		{"maintenance", few(5, func(st awa.ClusterStatus) { maintain(st, 4) }), "4 nodes online, 1 in maintenance"},

		{"one node", few(1, func(awa.ClusterStatus) {}), "1 node online"},
		{"a name", prod, "prod-eu: 2 nodes online"},
		{"maintenance and one dead", few(5, func(st awa.ClusterStatus) {
			maintain(st, 4)
			silent(st, 1)
		}), "web2 offline: no answer (3 of 4 online, 1 in maintenance)"},
		{"all in maintenance", few(2, func(st awa.ClusterStatus) { each(st, 0, 2, maintain) }), "2 nodes in maintenance"},
		{"two agents of one cause", few(5, func(st awa.ClusterStatus) { each(st, 1, 3, refusing) }),
			"web2, web3 offline: agent not running (3 of 5 online)"},
		{"stopped", few(5, func(st awa.ClusterStatus) {
			refusing(st, 1)
			st.Nodes[1].Goodbye = &awa.Goodbye{At: now.Add(-time.Hour), Reason: awa.StopService}
		}), "web2 offline: agent stopped by systemd (4 of 5 online)"},
		{"another agent", few(5, func(st awa.ClusterStatus) {
			kill(st, 1, awa.StageReply, "another agent answers there: db9 of this cluster")
			st.Nodes[1].Verdict = awa.Mismatch
		}), "web2 mismatch: another agent answers there: db9 of this cluster (4 of 5 online)"},
		{"another key", few(5, func(st awa.ClusterStatus) { locked(st, 1) }),
			"web2 mismatch: the agent there has another key than its caller (4 of 5 online)"},
		{"another key than all others", few(3, func(st awa.ClusterStatus) { each(st, 1, 3, locked) }),
			"web1 has another key than web2, web3 (1 of 3 online)"},
		{"a rack and two more", many(300, func(st awa.ClusterStatus) {
			each(st, 12, 24, silent)
			refusing(st, 50)
			silent(st, 60)
		}), "14 of 300 offline: rack=r2 no answer, app061 no answer, app051 agent not running"},
		{"three causes", many(300, func(st awa.ClusterStatus) {
			each(st, 20, 29, silent)
			refusing(st, 50)
			refusing(st, 52)
			unknown(st, 60)
		}), "12 of 300 offline: app021-app029 no answer, app051 and app053 agent not running, app061 name unknown"},
		{"two causes here and there", many(300, func(st awa.ClusterStatus) {
			for i := 4; i < 100; i += 8 {
				silent(st, i)
				refusing(st, i+4)
			}
		}), "24 of 300 offline: no answer from app005, app013 and 10 more, agent not running on app009, app017 and 10 more"},
		{"two racks", many(300, func(st awa.ClusterStatus) { each(st, 12, 36, silent) }),
			"24 of 300 offline: rack=r2 no answer, rack=r3 no answer"},
		{"a rack but one", many(300, func(st awa.ClusterStatus) { each(st, 12, 23, silent) }),
			"app013-app023 offline: no answer (289 of 300 online)"},
		{"every third", many(300, func(st awa.ClusterStatus) {
			for i := 0; i < 300; i += 3 {
				refusing(st, i)
			}
		}), "100 of 300 offline: agent not running on app001, app004, app007, app010, app013, app016 and 94 more"},
		{"pair, one silent", few(2, func(st awa.ClusterStatus) { silent(st, 1) }), "web2 offline: no answer (1 of 2 online)"},
		{"an agent that reaches nobody", alone, "web2, web3 offline: no answer. web1 may be cut off (1 of 3 online)"},
		{"the same, and a dead one", noDNS(true),
			"web4 offline: server up, agent not running. web1 cannot resolve web2, web3 (1 of 4 online)"},
		{"an agent without DNS", noDNS(false), "web1 cannot resolve web2, web3 (1 of 3 online)"},
		{"asked in a rack that is cut off", many(40, func(st awa.ClusterStatus) { each(st, 12, 40, silent) }),
			"app013-app040 offline: no answer. rack=r1 may be cut off: its 12 nodes see only each other (12 of 40 online)"},
		{"all others in maintenance", many(40, func(st awa.ClusterStatus) {
			each(st, 12, 40, silent)
			each(st, 12, 40, maintain)
		}), "12 nodes online, 28 in maintenance"},
		{"one reaches both sides", many(40, func(st awa.ClusterStatus) {
			for i := range st.Nodes {
				switch {
				case i == 0:
				case 12 <= i && i < 24:
					view(st, i, slices.Concat(ids(2, 11), ids(25, 16))...)
				default:
					view(st, i, ids(13, 12)...)
				}
			}
			view(st, 0)
		}), "40 nodes online. rack=r2 is cut off: its 12 nodes see each other, of the others only app001 sees them"},
		{"a rack that others reach", many(40, func(st awa.ClusterStatus) {
			for i := 12; i < 24; i++ {
				unreachable(st, i, "app030", "app031")
			}
		}), "rack=r2 unreachable from app001, others reach them (28 of 40 online)"},
		{"not asked", few(5, func(st awa.ClusterStatus) {
			for i := 3; i < 5; i++ {
				st.Nodes[i].Verdict, st.Nodes[i].Error = awa.Unjudged, "no time was left for it"
			}
		}), "web4, web5 not asked in time (3 of 5 online)"},
		{"clocks of half of the others", few(5, func(st awa.ClusterStatus) { each(st, 1, 3, slow) }),
			"Clock of web2 300 s behind web1, web3 300 s behind web1 (5 nodes online)"},
		{"the own clock", few(5, func(st awa.ClusterStatus) { each(st, 1, 4, slow) }),
			"Clock of web1 may be wrong: web2 300 s behind web1, web3 300 s behind web1, web4 300 s behind web1 (5 nodes online)"},
		{"flapping", few(5, func(st awa.ClusterStatus) { st.Nodes[2].Flapping = 7 }), "5 nodes online. Flapping: web3"},
		{"two disks", ailing(ailing(few(5, func(awa.ClusterStatus) {}), "web2", awa.DiskFull), "web4", awa.DiskFull),
			"Disk of web2, web4 full (5 nodes online)"},
		{"a file to look at", ailing(few(5, func(awa.ClusterStatus) {}), "web2", awa.SetAside),
			"5 nodes online. Changes of web2 saved to a file"},
		{"what only a later version knows", ailing(few(5, func(awa.ClusterStatus) {}), "web2", "TOO_HOT"),
			"web2 reports a problem (5 nodes online)"},
	} {
		t.Run(test.name, func(t *testing.T) {
			rules := rules(t, "", "0")
			rules.Health = report.DefaultHealth()
			if got := report.Evaluate(test.st, all, rules, now).Text(); got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}

// The title of the page has no room for causes.
func TestResult_Title(t *testing.T) {
	for want, st := range map[string]awa.ClusterStatus{
		"2 offline, 1 unreachable of 5 nodes": few(5, func(st awa.ClusterStatus) {
			silent(st, 1)
			refusing(st, 2)
			unreachable(st, 3, "web5")
		}),
		"web1 is online":                      site("web%d", 1),
		"Both nodes are online":               site("web%d", 2),
		"All 3 nodes are online":              site("web%d", 3),
		"All 12 nodes of rack r2 are offline": many(40, func(st awa.ClusterStatus) { each(st, 12, 24, silent) }),
		"All 3 nodes of rack r2 are offline":  many(18, func(st awa.ClusterStatus) { each(st, 12, 15, silent) }),
		"2 of 5 nodes are offline":            few(5, func(st awa.ClusterStatus) { each(st, 1, 3, silent) }),
		"2 nodes in maintenance":              few(2, func(st awa.ClusterStatus) { each(st, 0, 2, maintain) }),
		"Disk of web2 full":                   ailing(few(3, func(awa.ClusterStatus) {}), "web2", awa.DiskFull),
	} {
		rules := rules(t, "", "0")
		rules.Health = report.DefaultHealth()
		if got := report.Evaluate(st, all, rules, now).Title(); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

// view is a node that answers and tells which nodes it does not see.
func view(st awa.ClusterStatus, i int, not ...uint64) {
	st.Nodes[i].Self = &awa.Self{Name: st.Nodes[i].Node.Name, Sees: append([]uint64{}, not...)}
}

// ids are so many ids in a row.
func ids(from uint64, n int) (all []uint64) {
	for i := range uint64(n) {
		all = append(all, from+i)
	}
	return all
}

func TestMesh(t *testing.T) {
	long := cluster(300)
	for i := range long.Nodes {
		view(long, i)
	}
	for i := 100; i < 300; i++ {
		silent(long, i)
	}
	// Each reports of those that it watches, and n96 of one more, which the others see.
	blind := uint64(0)
	for i := 1; i < 100; i++ {
		watched := awa.WatchShareOf(long.Nodes[i].Node.UID, 300)
		var ids []uint64
		for id := uint64(2); id <= 300; id++ {
			switch {
			case !watched.Has(id):
			case i == 95 && blind == 0:
				blind = id
				ids = append(ids, id)
			case id > 100:
				ids = append(ids, id)
			}
		}
		view(long, i, ids...)
	}
	untold := uint64(3 + awa.MaxSees) // the first one that n2 watches behind those that it can tell
	for !awa.WatchShareOf("", 700).Has(untold) {
		untold++
	}
	for name, test := range map[string]struct {
		make func() awa.ClusterStatus
		want string
	}{
		"all is well": {func() awa.ClusterStatus {
			st := cluster(3)
			for i := range 3 {
				view(st, i)
			}
			return st
		}, "Views of 3 agents: they see all nodes alike\n"},
		"one path cut": {func() awa.ClusterStatus {
			st := cluster(3)
			st.Agent = "n2"
			view(st, 0, 3)
			view(st, 1)
			view(st, 2, 1)
			return st
		}, "Views of 3 agents: they do not see all nodes alike\nn1 does not see n3\nn3 does not see n1\n"},
		"one dead": {func() awa.ClusterStatus {
			st := cluster(4)
			for i := range 3 {
				view(st, i, 4)
			}
			silent(st, 3)
			return st
		}, "Views of 3 agents: they see all nodes alike\nno agent sees n4\n"},
		"two halves": {func() awa.ClusterStatus {
			st := cluster(6)
			for i := range 3 {
				view(st, i, 4, 5, 6)
				silent(st, 3+i)
			}
			return st
		}, "Views of 3 agents: they see all nodes alike\nno agent sees n4-n6\n"},
		"some don't tell": {func() awa.ClusterStatus {
			st := cluster(4)
			view(st, 0)
			view(st, 2, 2)
			return st
		}, "Views of 2 agents: they do not see all nodes alike\nn3 does not see n2\n"},
		"more than a line holds": {func() awa.ClusterStatus {
			st := cluster(200)
			var dead, blind []uint64 // of odd and of even numbers, so that none stand in a row
			for id := uint64(100); id < 200; id += 2 {
				dead, blind = append(dead, id+1), append(blind, id)
			}
			for i := range 200 {
				if view(st, i, dead...); i < 60 && i%2 == 0 {
					view(st, i, append(blind, dead...)...)
				}
			}
			for _, id := range dead {
				silent(st, int(id-1))
			}
			return st
		}, "Views of 150 agents: they do not see all nodes alike\n" +
			"no agent sees n101, n103, n105, n107, n109, n111, n113, n115, n117 and 41 more\n" +
			"n3, n5, n7, n9 and 25 more do not see n100, n102, n104, n106, n108 and 45 more\n"},
		"more than an agent tells": {func() awa.ClusterStatus { // of what comes after n514 it says nothing
			st := cluster(700)
			view(st, 0)
			view(st, 1, ids(3, awa.MaxSees)...)
			silent(st, int(untold-1))
			return st
		}, "Views of 2 agents: they do not see all nodes alike\n" + fmt.Sprintf("no agent sees n%d\n", untold) +
			"n2 does not see n3-n514\n"},
		"300 nodes": {func() awa.ClusterStatus { return long }, "Views of 100 agents: they do not see all nodes " +
			"alike\nno agent sees n101-n300\n" + fmt.Sprintf("n96 does not see n%d\n", blind)},
	} {
		t.Run(name, func(t *testing.T) {
			var b bytes.Buffer
			r := report.Evaluate(test.make(), report.Selection{}, rules(t, "", "0"), now)
			if err := report.Mesh(&b, r, report.Options{}); err != nil || b.String() != test.want {
				t.Errorf("%v\n%swant\n%s", err, &b, test.want)
			}
			if differ := strings.Contains(test.want, "do not see all"); r.Differs() != differ {
				t.Errorf("that they differ is %t", !differ)
			}
			for line := range strings.Lines(b.String()) {
				if len(line) > 81 {
					t.Errorf("%d bytes: %s", len(line), line)
				}
			}
		})
	}
}

// NOT_REACHED has its own advice: the agent runs.
func TestAdvice_notReached(t *testing.T) {
	st := ailing(few(5, func(st awa.ClusterStatus) { each(st, 1, 3, silent) }), "web2", awa.NotReached)
	if got := report.Evaluate(st, all, rules(t, "", "0"), now).Advice(); len(got) != 1 || got[0].Nodes != "web3" {
		t.Errorf("advice %q, want it for web3 only", got)
	}
}
