package replica

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/support/testlist"
)

// If the holder of an entry does not answer an agent, the reports of the other agents decide whether the agent may
// take the entry over.
func TestClaimBlocked(t *testing.T) {
	vacate := Timing{}.WithDefaults().TakeOverAfter
	move := Timing{}.WithDefaults().MoveAfter
	for name, test := range map[string]struct {
		own    bool // the entry is this agent's own, with its previous address
		others []time.Duration
		code   awa.HealthCode
	}{
		"it is alive":                   {false, []time.Duration{vacate, vacate, holderAlive}, awa.Duplicate},
		"all confirm a long silence":    {false, []time.Duration{vacate, vacate, vacate}, ""},
		"most confirm a long silence":   {false, []time.Duration{vacate, vacate, 0}, ""},
		"one of three confirms":         {false, []time.Duration{vacate, 0, 0}, awa.Unlisted},
		"one of two confirms":           {false, []time.Duration{vacate, 0}, awa.Unlisted},
		"this agent answers there":      {false, []time.Duration{askerAnswers, askerAnswers, 0}, ""},
		"one of two reaches this agent": {false, []time.Duration{askerAnswers, 0}, awa.Unlisted},
		"no reports, first own ping":    {false, nil, awa.Unlisted},
		"a copy of this agent is there": {true, []time.Duration{move, holderAlive}, awa.Duplicate},
		"old address is silent":         {true, []time.Duration{move, move}, ""},
		"old address is briefly silent": {true, []time.Duration{move - 1, move - 1}, awa.NotReached},
		"one of two confirms the move":  {true, []time.Duration{move, move - 1}, awa.NotReached},
	} {
		t.Run(name, func(t *testing.T) {
			r := (&network{silentFor: test.others}).newReplica(t, newList(t, 4))
			r.started = time.Now().Add(-maxSightingAge)
			if test.own {
				r.uid = testlist.UID(1)
			}
			if got := (&registrar{Replica: r}).tryClaim(t, r.list.Nodes()[0]); got.Code != test.code {
				t.Errorf("it says %+v", got)
			}
		})
	}
}

// tryClaim returns what keeps the agent from taking an entry now.
func (r *registrar) tryClaim(t *testing.T, entry awa.Node) awa.Condition {
	return r.claimBlocked(entry, r.probeListedAddress(t.Context(), entry, statusTimeout))
}

// If no other agent answers, the agent's own pings decide. A server that has run beside the holder never takes its node,
// which would hide the holder's death.
func TestClaimBlocked_alone(t *testing.T) {
	for name, test := range map[string]struct {
		answersAt int // the look at which the holder answers
		want      []awa.HealthCode
	}{
		"reinstalled": {-1, []awa.HealthCode{awa.Unlisted, ""}},
		"namesake":    {1, []awa.HealthCode{awa.Unlisted, awa.Duplicate, awa.Duplicate, awa.Duplicate}},
	} {
		synctest.Test(t, func(t *testing.T) {
			net := &network{}
			r := &registrar{Replica: net.newReplica(t, newList(t, 1))}
			entry := r.list.Nodes()[0]
			for i, want := range test.want {
				net.pingAnswers = nil
				if i == test.answersAt {
					net.pingAnswers = map[string]awa.Self{entry.Addr(): {UID: entry.UID, Name: entry.Name}}
				}
				if got := r.tryClaim(t, entry); got.Code != want {
					t.Errorf("%s: at look %d it says %+v", name, i, got)
				}
				time.Sleep(r.cfg.Timing.TakeOverAfter) // simulated: long enough for a take-over
			}
		})
	}
}

func TestProbeResultOf_temporaryNodeThatHasLeft(t *testing.T) {
	r := &registrar{Replica: new(network).newReplica(t, newList(t, 2))}
	meta := r.list.Meta()
	for ephemeral, isFree := range map[string]bool{"1h": true, "": false} {
		entry := r.list.Nodes()[0]
		entry.Ephemeral = ephemeral
		st := awa.ClusterStatus{Cluster: meta.Cluster, History: meta.History, Nodes: []awa.NodeStatus{
			{Node: entry, Verdict: awa.Offline, Goodbye: &awa.Goodbye{Reason: awa.StopShutdown}},
		}}
		p, _ := r.probeResultOf(st, entry)
		if got := r.takeOverBlocked(entry, []probeResult{p}); (got.Code == "") != isFree {
			t.Errorf("with ephemeral %q it says %+v, want the name to be free at once: %v", ephemeral, got, isFree)
		}
	}
}

// Nodes that only some agents reach, and callers that a stale list does not know.

// view returns one agent's status of the node that the agent under test claims.
type view func(claimed awa.Node) awa.NodeStatus

// sees is the view of an agent that reaches a process at the node's address.
func sees(instance string) view {
	return func(n awa.Node) awa.NodeStatus {
		return awa.NodeStatus{Node: n, Verdict: awa.Online, Self: &awa.Self{UID: n.UID, Instance: instance}}
	}
}

// hearsFrom is the view of an agent that can't reach the node, but knows that other agents can.
func hearsFrom(witnesses ...string) view {
	return func(n awa.Node) awa.NodeStatus {
		return awa.NodeStatus{Node: n, Verdict: awa.Unreachable, SeenBy: witnesses}
	}
}

// misses is the view of an agent that has just found the node offline.
func misses(n awa.Node) awa.NodeStatus {
	return awa.NodeStatus{Node: n, Verdict: awa.Offline, Since: time.Now()}
}

// viewNetwork is a network whose agents have different views of the first node. Agents without a view don't answer.
type viewNetwork struct {
	*network
	views map[string]view // by name
}

func (v viewNetwork) ClusterStatus(_ context.Context, addr string, _ bool, _ ...string) (awa.ClusterStatus, error) {
	nodes := v.list.Nodes()
	asked := nodes[slices.IndexFunc(nodes, func(n awa.Node) bool { return n.Addr() == addr })]
	statusOf, ok := v.views[asked.Name]
	if !ok {
		return awa.ClusterStatus{}, errRefused
	}
	return awa.ClusterStatus{
		Cluster: testlist.Cluster, History: testlist.History, Agent: asked.Name, SweptAt: time.Now(),
		Nodes: []awa.NodeStatus{statusOf(nodes[0])},
	}, nil
}

// newClaimant returns an agent that has just started and can't reach the first node of its list. It asks n1 to n5
// first, because only they are online.
func newClaimant(t *testing.T, uid string, views map[string]view) *registrar {
	net := &network{}
	r := net.newReplica(t, newList(t, 8))
	online := map[string]Seen{}
	for _, n := range r.list.Nodes()[1 : maxAgentsAsked+1] {
		online[n.UID] = Seen{Online: true}
	}
	r.uid = uid
	r.cfg.Seen = seenAs(online)
	r.cfg.Peers = viewNetwork{net, views}
	return &registrar{Replica: r}
}

// An agent is a copy only if another process was seen at its listed address.
func TestHolder_unevenReach(t *testing.T) {
	us, other := sees("this"), sees("other")
	for name, test := range map[string]struct {
		views  map[string]view
		isCopy bool
		move   awa.HealthCode // what keeps it from registering a new address
	}{
		"the witness sees this process": {
			map[string]view{"n1": us, "n2": hearsFrom("n1"), "n3": hearsFrom("n1")}, false, ""},
		"the witness sees another process": {
			map[string]view{"n1": other, "n2": hearsFrom("n1"), "n3": hearsFrom("n1")}, true, awa.Duplicate},
		"a witness outside the sample sees this process": {
			map[string]view{"n1": hearsFrom("n7"), "n2": hearsFrom("n7"), "n7": us}, false, ""},
		"a witness outside the sample sees another process": {
			map[string]view{"n1": hearsFrom("n7"), "n2": misses, "n3": misses, "n7": other}, true, awa.Duplicate},
		"the witness does not answer": {
			map[string]view{"n1": hearsFrom("n7"), "n2": hearsFrom("n7")}, false, awa.NotReached},
		"the witness is not on the list": {
			map[string]view{"n1": hearsFrom("new")}, false, awa.NotReached},
		"the witness has lost the node since": {
			map[string]view{"n1": misses, "n2": hearsFrom("n1"), "n3": hearsFrom("n1")}, false, awa.NotReached},
		"one agent sees this process, and most know no witness": {
			map[string]view{"n1": us, "n2": misses, "n3": misses}, false, ""},
		"most agents see this process, and one sees another": {
			map[string]view{"n1": us, "n2": us, "n3": other}, false, awa.Duplicate},
		"as many agents see another process as this one": {
			map[string]view{"n1": us, "n2": other}, true, awa.Duplicate},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newClaimant(t, testlist.UID(1), test.views)
				if got := r.mustNotVote(t.Context(), statusTimeout); got != test.isCopy {
					t.Errorf("isCopy = %v, want %v", got, test.isCopy)
				}
				if got := r.tryClaim(t, r.list.Nodes()[0]); got.Code != test.move {
					t.Errorf("the move is blocked by %+v, want %q", got, test.move)
				}
			})
		})
	}
}

// A witness that can't be asked still protects the holder from an agent with another uid.
func TestHolder_namesakeBehindWitness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newClaimant(t, "new", map[string]view{"n1": hearsFrom("n7")})
		if got := r.tryClaim(t, r.list.Nodes()[0]); got.Code != awa.Duplicate {
			t.Errorf("the claim is blocked by %+v, want DUPLICATE", got)
		}
	})
}

// An answer can come from a sweep that saw the previous process of a restarted or reinstalled server.
func TestHolder_previousProcess(t *testing.T) {
	for name, uid := range map[string]string{"restarted": testlist.UID(1), "reinstalled": "new"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sweepEnds := time.Now().Add(2 * time.Second)
				stale := func(n awa.Node) awa.NodeStatus {
					if time.Now().Before(sweepEnds) {
						return sees("previous")(n)
					}
					return misses(n)
				}
				r := newClaimant(t, uid, map[string]view{"n1": stale, "n2": stale})
				if got := r.tryClaim(t, r.list.Nodes()[0]); got.Code == awa.Duplicate || got.Code == "" {
					t.Errorf("the claim is blocked by %+v, want it to wait", got)
				}
			})
		})
	}
}

// onlyFirstReaches is a lab network in which all agents but n1 report every node as unreachable.
type onlyFirstReaches struct{ Peers }

func (p onlyFirstReaches) ClusterStatus(ctx context.Context, addr string, cached bool,
	names ...string) (awa.ClusterStatus, error) {
	st, err := p.Peers.ClusterStatus(ctx, addr, cached, names...)
	for i, n := range st.Nodes {
		if st.Agent != "n1" {
			st.Nodes[i] = hearsFrom("n1")(n.Node)
		}
	}
	return st, err
}

// An agent that most agents can't reach is restarted, with its old address or with another name for its server.
func TestLab_RestartWithUnevenReach(t *testing.T) {
	testaid.Slow(t)
	for name, host := range map[string]string{"same address": "10.0.0.4", "new my_host": "n4.example.com"} {
		runLab(t, name, func(t *testing.T, l *lab) {
			all := l.startAgents(4)
			l.waitForVoters(3)
			all[3].stop()
			n4 := l.start("n4", all[3].addr, all[3].dir, func(c *Config, want *awa.Node) {
				c.Peers = onlyFirstReaches{c.Peers}
				want.Host = host
			})
			time.Sleep(20 * time.Second) // simulated: time for a false warning to be logged
			if log := n4.log.String(); strings.Contains(log, "DUPLICATE") || strings.Contains(log, "not voting") {
				t.Errorf("n4 took itself for a copy:\n%s", log)
			}
			if got := all[0].node("n4").Host; got != host {
				t.Errorf("n4 is listed at %s, want %s", got, host)
			}
		})
	}
}

// An agent reports a caller as missing from the list only if its own list has all of the caller's changes.
func TestVerify_callerWithOtherChanges(t *testing.T) {
	const addr = "10.0.0.9:1"
	same := func(own awa.Position) awa.Position { return own }
	ahead := func(own awa.Position) awa.Position { return awa.Position{State: own.State + 1} }
	diverged := func(own awa.Position) awa.Position { return awa.Position{State: own.State - 1, Digest: own.Digest} }
	for name, test := range map[string]struct {
		list    func(own awa.Position) awa.Position
		answers string // the name in its ping answer, or "" if it can't be pinged
		want    awa.HealthCode
	}{
		"same list":                   {same, "n9", awa.Unlisted},
		"same list, no answer":        {same, "", awa.Unlisted},
		"same list, a node's name":    {same, "n0", awa.Duplicate},
		"newer list":                  {ahead, "n9", ""},
		"newer list, no answer":       {ahead, "", ""},
		"newer list, a node's name":   {ahead, "n0", ""},
		"shorter list that conflicts": {diverged, "n9", ""},
	} {
		t.Run(name, func(t *testing.T) {
			net := &network{pingAnswers: map[string]awa.Self{}}
			r := net.newReplica(t, newList(t, 2))
			n0 := r.list.Nodes()[0]
			at := test.list(r.list.Position())
			net.pingAnswers[n0.Addr()] = awa.Self{UID: n0.UID, Instance: "holder"}
			from := awa.Caller{UID: "new", Instance: "caller", Addr: addr, Cluster: testlist.Cluster,
				History: testlist.History, State: at.State, Digest: at.Digest}
			if test.answers != "" {
				net.pingAnswers[addr] = awa.Self{Name: test.answers, UID: from.UID, Instance: from.Instance,
					Cluster: from.Cluster, History: from.History, State: at.State, Digest: at.Digest}
			}
			got := r.verifyCaller(t.Context(), mismatchedCaller{from: from, first: time.Now().Add(-time.Hour), last: time.Now()})
			if got.Code != test.want {
				t.Errorf("verify = %+v, want %q", got, test.want)
			}
		})
	}
}
