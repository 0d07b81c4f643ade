package doctor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// world is a fake cluster whose answers a test controls. Its first node is the server that doctor examines.
type world struct {
	nodes  []awa.Node
	fails  map[string]error         // ping errors, by node name
	ahead  map[string]time.Duration // how far clocks are ahead, by node name
	uids   map[string]string        // uids of agents that answer in place of a node
	seen   awa.NodeStatus           // how the other agents see this server
	online map[string]bool          // nodes that are online in every agent's status
	health []awa.Condition
	leader string            // web1 if it is ""
	builds map[string]string // by node name

	reachedBy string                    // an agent that sees this server online, whatever seen says
	elsewhere map[string]string         // second addresses at which nodes answer, by node name
	agent     map[string]awa.NodeStatus // how this server's agent sees other nodes
}

// newWorld returns a healthy cluster of n nodes, named web1, web2 and so on.
func newWorld(n int) *world {
	w := &world{seen: awa.NodeStatus{Verdict: awa.Online}, online: map[string]bool{}, ahead: map[string]time.Duration{},
		fails: map[string]error{}, uids: map[string]string{}}
	for i := 1; i <= n; i++ {
		name := fmt.Sprintf("web%d", i)
		w.nodes = append(w.nodes, awa.Node{ID: uint64(i), Name: name, Host: fmt.Sprintf("127.1.%d.%d", i/250, 1+i%250), Port: 7,
			UID: "uid of " + name})
	}
	return w
}

func (w *world) nodeAt(addr string) awa.Node {
	for _, n := range w.nodes {
		if n.Addr() == addr {
			return n
		}
	}
	return awa.Node{}
}

// Ping implements Asker.
func (w *world) Ping(_ context.Context, addr string, _ bool) (awa.Self, error) {
	n := w.nodeAt(addr)
	for _, other := range w.nodes {
		if w.elsewhere[other.Name] == addr {
			return awa.Self{Name: other.Name, UID: other.UID}, nil
		}
	}
	if err := w.fails[n.Name]; err != nil || n.Name == "" {
		return awa.Self{}, err
	}
	self := awa.Self{Name: n.Name, UID: n.UID, Cluster: "c", Version: awa.Version, Build: w.builds[n.Name],
		Kinds: awa.LaterKinds(), TimeMS: time.Now().Add(w.ahead[n.Name]).UnixMilli()}
	if uid := w.uids[n.Name]; uid != "" {
		self.UID, self.Name = uid, "other"
	}
	return self, nil
}

// Nodes implements Asker.
func (w *world) Nodes(_ context.Context, addr string) (awa.NodeSet, error) {
	return awa.NodeSet{Nodes: w.nodes}, w.fails[w.nodeAt(addr).Name]
}

// ClusterStatus implements Asker.
func (w *world) ClusterStatus(_ context.Context, addr string, _ bool, nodes ...string) (awa.ClusterStatus, error) {
	s := awa.ClusterStatus{Agent: w.nodeAt(addr).Name, Leader: cmp.Or(w.leader, "web1"), Health: w.health}
	for _, n := range w.nodes {
		status := awa.NodeStatus{Node: n, Verdict: awa.Offline}
		if seen, ok := w.agent[n.Name]; ok && s.Agent == "web1" {
			status = seen
			status.Node = n
		}
		if w.online[n.Name] {
			status.Verdict = awa.Online
		}
		if len(nodes) == 1 {
			if n.Name != nodes[0] {
				continue
			}
			status = w.seen
			if s.Agent == w.reachedBy {
				status = awa.NodeStatus{Verdict: awa.Online}
			}
			status.Node = n
		}
		s.Nodes = append(s.Nodes, status)
	}
	return s, nil
}

// server returns the Server for web1.
func (w *world) server(t *testing.T) Server {
	t.Helper()
	n := w.nodes[0]
	key := filepath.Join(t.TempDir(), "cluster.key")
	testaid.NoError(t, trust.WriteFile(key, trust.NewKey()))
	return Server{Name: n.Name, Host: n.Host, Port: n.Port, Addr: n.Addr(), Ask: w, Keyless: w, KeyFile: key,
		DataDir:  t.TempDir(),
		Stored:   func() ([]awa.Node, error) { return w.nodes, nil },
		PortUser: func(string) (string, int) { return "", 0 },
		Callers: func(string) (all []string) {
			for _, addr := range w.elsewhere {
				host, _, _ := net.SplitHostPort(addr)
				all = append(all, host)
			}
			return all
		},
		User: User{Name: "root", UID: os.Geteuid(), GID: os.Getegid()}}
}

// print formats findings, one per line. The remedy and the commands follow ✗ for a fault, and ! for a warning.
func print(found []Finding) string {
	var b strings.Builder
	for _, f := range found {
		b.WriteString(f.Text)
		if f.Fault {
			fmt.Fprintf(&b, " ✗ %s: %s", f.Remedy, strings.Join(f.Commands, "; "))
		}
		if f.Warning {
			fmt.Fprintf(&b, " ! %s: %s", f.Remedy, strings.Join(f.Commands, "; "))
		}
		b.WriteString("\n")
	}
	return b.String()
}

func connect(err error) error { return &awa.PingError{Stage: awa.StageConnect, Err: err} }

// timeoutError is the error of a ping that got no answer in time.
type timeoutError struct{}

func (timeoutError) Error() string { return "no answer within 1.5s" }
func (timeoutError) Timeout() bool { return true }

// TestLook covers the faults that doctor finds by asking agents.
func TestLook(t *testing.T) {
	moved := say.Of(diagnosis.Moved).CallsFrom("10.0.0.3", "127.1.0.4")
	refused, silent := connect(syscall.ECONNREFUSED), connect(timeoutError{})
	lookupTimeout := &awa.PingError{Stage: awa.StageResolve, Err: timeoutError{}}
	offline := awa.NodeStatus{Verdict: awa.Offline, Stage: awa.StageConnect, Symptom: awa.CauseNoAnswer}
	otherKey := &awa.PingError{Stage: awa.StageTLS, Err: &trust.Failure{Code: trust.ErrOtherKey, Text: "another key"}}
	for name, test := range map[string]struct {
		nodes  int
		breaks func(w *world, s *Server)
		want   []string // the start of each expected line
		not    string   // must not appear
	}{
		"one agent": {1, func(*world, *Server) {},
			[]string{"The node list has 1 node, and the leader is web1\n1 agent answers\n"}, "✗"},
		"all is well": {300, func(*world, *Server) {}, []string{"300 of 300 agents answer\n",
			"The agent web1 answers on port 7\n", "web2, web3 and web4 reach web1 at 127.1.0.2:7\n",
			"The clock agrees with those of 299 other agents\n"}, "✗"},
		"two builds": {2, func(w *world, _ *Server) { w.builds = map[string]string{"web1": awa.Version + "+abc"} },
			[]string{"The agent runs build " + awa.Version + "+abc, ",
				"Several versions run: " + awa.Version + " (web2), " + awa.Version + "+abc (web1)"}, "✗"},
		"three of 300": {300, func(w *world, _ *Server) {
			w.fails["web7"], w.fails["web9"], w.fails["web8"] = refused, refused, silent
		}, []string{
			say.AgentDown.Line("web7 and web9") + " ✗ " + say.AgentDown.Advice("web7 and web9") +
				": for h in 127.1.0.8 127.1.0.10; do " +
				"ssh $h journalctl -u awa-agent -e; done; for h in 127.1.0.8 127.1.0.10; do ssh $h systemctl start " +
				"awa-agent; done\n",
			say.NoAnswer.Line("web8") + ", confirmed by 1 other agent ✗ " + say.NoAnswer.Advice("web8")}, "of 300 agents answer"},
		"others reach it": {3, func(w *world, _ *Server) {
			w.fails["web2"], w.online["web2"] = silent, true
		}, []string{say.Unreachable.From("web1").Headline("web2") + ": web3 reaches it ✗ "}, "elsewhere"},
		"others reach it, and its path is closed": {3, func(w *world, _ *Server) {
			w.fails["web2"], w.online["web2"] = silent, true
			w.nodes[0].Extra = map[string]json.RawMessage{awa.KeyClosedPaths: json.RawMessage("[2]")}
		}, []string{"The path to web2 is accepted as closed"}, "✗"},
		"a server that is cut off": {4, func(w *world, _ *Server) {
			w.fails["web2"], w.fails["web3"], w.fails["web4"] = silent, silent, silent
		}, []string{say.NoAnswer.Line("web2-web4") + ", though web1 itself may be cut off ✗ Check " +
			"the network of web1, "}, "ping"},
		"a server that is cut off from its name servers too": {3, func(w *world, _ *Server) {
			w.fails["web2"], w.fails["web3"] = lookupTimeout, lookupTimeout
			w.agent = map[string]awa.NodeStatus{"web2": offline, "web3": offline}
		}, []string{say.Of(diagnosis.NoNameServer).Line("web2 and web3") + ", though web1 itself may be cut " +
			"off ✗ "}, "resolve"},
		"the same, and its agent was started since": {3, func(w *world, _ *Server) {
			w.fails["web2"], w.fails["web3"] = lookupTimeout, silent
			w.agent = map[string]awa.NodeStatus{"web1": {Verdict: awa.Online},
				"web2": {Verdict: awa.Offline, Stage: awa.StageResolve, Error: "name server 10.0.0.53: no answer in time"},
				"web3": offline}
		}, []string{say.Of(diagnosis.NoNameServer).Line("web2") + ", though web1 itself may be cut off ✗ " +
			"Check the network of web1, "}, "resolve"},
		"a name server that was stopped": {2, func(w *world, _ *Server) {
			w.fails["web2"] = &awa.PingError{Stage: awa.StageResolve,
				Err: &awa.NameServerError{Server: "127.0.0.1", Err: syscall.ECONNREFUSED}}
		}, []string{say.Unresolved.From("web1").Line("web2") + " (name server 127.0.0.1: " +
			"connection refused) ✗ "}, "network"},
		"name servers, and others call": {3, func(w *world, _ *Server) {
			w.fails["web2"], w.fails["web3"] = lookupTimeout, lookupTimeout
			w.agent = map[string]awa.NodeStatus{"web2": {Verdict: awa.Unreachable, Stage: awa.StageResolve}}
		}, []string{say.Unresolved.From("web1").Headline("web2")}, "network"},
		"name servers alone": {3, func(w *world, _ *Server) {
			w.fails["web2"], w.fails["web3"] = lookupTimeout, lookupTimeout
			w.agent = map[string]awa.NodeStatus{"web2": {Verdict: awa.Online}, "web3": {Verdict: awa.Online}}
			w.elsewhere = map[string]string{"web2": "10.0.0.2:7"}
		}, []string{say.Unresolved.From("web1").Line("web2 and web3") + " (no answer " +
			"within 1.5s) ✗ " + say.Unresolved.From("web1").Advice("web2 and web3") + ". Test the lookup with getent: " +
			"echo '10.0.0.2 127.1.0.3' >>/etc/hosts; getent hosts 127.1.0.4\n"}, "cut off"},
		"an address that has changed": {3, func(w *world, _ *Server) {
			w.fails["web3"], w.elsewhere = silent, map[string]string{"web3": "10.0.0.3:7"}
		}, []string{moved.Line("web3") + " ✗ " + moved.Port(7).Advice("web3") +
			". Meanwhile, node set corrects the node list until that agent restarts: ssh 10.0.0.3 " +
			"awa-agent doctor; awa-agent node set web3 --host 10.0.0.3\n"}, "ping"},
		"an address that has changed behind a name": {3, func(w *world, _ *Server) {
			w.nodes[2].Host = "localhost"
			w.fails["web3"], w.elsewhere = silent, map[string]string{"web3": "10.0.0.3:7"}
		}, []string{say.Blocked.Headline("web3") + ". The agent of web3 answers at 10.0.0.3, and the " +
			"name localhost points elsewhere ✗ Correct the name in DNS or /etc/hosts. Meanwhile, node set " +
			"corrects the node list until that agent restarts: awa-agent node set web3 --host 10.0.0.3\n"}, "firewall"},
		"a name that leads this server alone to an old address": {3, func(w *world, _ *Server) {
			w.nodes[2].Host, w.online["web3"] = "localhost", true
			w.fails["web3"], w.elsewhere = silent, map[string]string{"web3": "10.0.0.3:7"}
		}, []string{say.Unreachable.From("web1").Headline("web3") + ": web2 reaches it. The agent of web3 answers at " +
			"10.0.0.3, and the name localhost points elsewhere on web1 ✗ Correct the name in DNS, or write its " +
			"address into /etc/hosts: "}, "node set"},
		"another way to an address": {3, func(w *world, _ *Server) {
			w.online["web3"] = true
			w.fails["web3"], w.elsewhere = silent, map[string]string{"web3": "10.0.0.3:7"}
		}, []string{say.Unreachable.From("web1").Headline("web3") + ": web2 reaches it ✗ "}, "node set"},
		"a name that leads to the caller": {3, func(w *world, _ *Server) {
			w.nodes[2].Host = "localhost"
			w.fails["web3"], w.elsewhere = refused, map[string]string{"web3": "127.0.0.1:7"}
		}, []string{say.AgentDown.Line("web3") + " ✗ "}, "elsewhere"},
		"an announced reboot": {3, func(w *world, _ *Server) {
			rebooting := offline
			rebooting.Goodbye = &awa.Goodbye{Reason: awa.StopReboot, At: time.Now()}
			w.fails["web2"], w.agent = silent, map[string]awa.NodeStatus{"web2": rebooting}
		}, []string{say.Rebooting.Headline("web2") + ": announced at "}, "power"},
		"an agent that calls and doesn't answer": {3, func(w *world, _ *Server) {
			calling := offline
			calling.Calls = true
			w.fails["web2"], w.agent = silent, map[string]awa.NodeStatus{"web2": calling}
		}, []string{say.Blocked.Port(7).Line("web2") + " ✗ " + say.Blocked.Advice("web2") +
			": ssh 127.1.0.3 awa-agent doctor\n"}, "power"},
		"the same, and its server answers the agent's ping": {3, func(w *world, _ *Server) {
			calling := offline
			calling.Calls = true
			calling.Symptom = awa.CauseOnlyPing
			w.fails["web2"], w.agent = silent, map[string]awa.NodeStatus{"web2": calling}
		}, []string{say.Blocked.Port(7).Line("web2") + " ✗ "}, "power"},
		"a condition with a command, which starts with a name": {3, func(w *world, _ *Server) {
			w.health = []awa.Condition{awa.NewCondition(awa.Unlisted, "web1", "web1 was removed: by root", "run `true`")}
		}, []string{say.Of(awa.Unlisted).Headline("web1") +
			" (UNLISTED): web1 was removed: by root ✗ On web1, run true: true\n"},
			"Web1"},
		"under maintenance": {3, func(w *world, _ *Server) {
			w.fails["web2"], w.nodes[1].Maintenance = silent, time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
		}, []string{"2 of 2 agents answer (1 more under maintenance)\n"}, "✗"},
		"one has another key": {4, func(w *world, _ *Server) { w.fails["web3"] = otherKey },
			[]string{say.Of(diagnosis.WrongKey).Line("web3") + " ✗ " + say.Of(diagnosis.WrongKey).From("web1").Advice("web3") +
				": scp "}, ""},
		"this one has another key": {4, func(w *world, _ *Server) {
			w.fails["web2"], w.fails["web3"], w.fails["web4"] = otherKey, otherKey, otherKey
		}, []string{say.Of(diagnosis.OwnKeyWrong).From("web1").Line("web2-web4") + " ✗ "}, "ssh"},
		"a key file that was changed rightly": {4, func(w *world, _ *Server) { w.fails["web1"] = otherKey },
			[]string{"The agent still uses a different key from the one in "}, "wrong"},
		"a key file that was changed wrongly": {4, func(w *world, s *Server) {
			for _, n := range w.nodes {
				w.fails[n.Name] = otherKey
			}
			s.Join = []string{w.nodes[1].Addr()}
		}, []string{"The key in "}, "reload"},
		"a stale check key": {3, func(w *world, s *Server) {
			s.CheckKeyFile, s.Join = "check.key", []string{w.nodes[1].Addr()}
			w.fails["web1"], w.fails["web2"], w.fails["web3"] = otherKey, otherKey, otherKey
		}, []string{"The check key in check.key does not work for web1, and may be out of date ✗ Root can check the " +
			"cluster key: sudo awa-agent doctor\n"}, "scp"},
		"a stale check key, and a stopped agent": {3, func(w *world, s *Server) {
			s.CheckKeyFile = "check.key"
			w.fails["web1"], w.fails["web2"], w.fails["web3"] = refused, otherKey, otherKey
		}, []string{"The check key in check.key does not work for web2 and web3, "}, "scp"},
		"no key": {3, func(w *world, s *Server) {
			s.KeyFile, s.Host, s.Addr = "", "web1", w.nodes[0].Addr()
			w.fails["web2"], w.fails["web3"] = awa.ErrPlainHTTP, awa.ErrPlainHTTP
		}, []string{"There is no key file, so no other server reaches web1 ✗ Copy the cluster key from " +
			"another server, then restart the agent: scp 127.1.0.3:/etc/"}, "key new"},
		"no key, and a node without an agent": {3, func(w *world, s *Server) {
			s.KeyFile += ".gone"
			testaid.NoError(t, json.Unmarshal([]byte(`{"id":2,"name":"switch","host":"127.1.0.3","port":"22","tcp":["22"]}`),
				&w.nodes[1]))
		}, []string{"There is no key file "}, "scp 127.1.0.3:"},
		"insecure, and one agent has a key": {4, func(w *world, s *Server) {
			s.KeyFile, s.Insecure, w.fails["web3"] = "", true, awa.ErrPlainHTTP
		}, []string{say.Of(diagnosis.OwnKeyMissing).From("web1").Line("web3") + " ✗ " +
			say.Of(diagnosis.WrongKey).From("web3").Advice("web1") + " (without the service, " +
			"send the agent SIGHUP): scp 127.1.0.4:/etc/are-we-alive/cluster.key /etc/"}, "''"},
		"no key anywhere": {3, func(w *world, s *Server) { s.KeyFile, s.Host = "", "web1" },
			[]string{"There is no key, and other agents have none either\n"}, "✗"},
		"the first server": {1, func(_ *world, s *Server) { s.KeyFile, s.Host, s.First = "", "web1", true },
			[]string{"There is no key file, so no other server reaches web1 ✗ Create a key for this new cluster"}, ""},
		"another agent at an address": {3, func(w *world, _ *Server) { w.uids["web3"] = "x" },
			[]string{say.Of(diagnosis.OtherAgent).Detail("the agent of other").Line("web3") + " ✗ " +
				say.Of(diagnosis.OtherAgent).Advice("web3")}, "node set"},
		"another agent at an address that has changed": {3, func(w *world, _ *Server) {
			w.uids["web3"], w.elsewhere = "x", map[string]string{"web3": "10.0.0.3:7"}
		}, []string{moved.Line("web3")}, "as expected"},
		"one clock": {4, func(w *world, _ *Server) { w.ahead["web3"] = -time.Minute },
			[]string{say.Of(diagnosis.ClockDiffers).From("web1").Headline("web3") + ": web3 is 1 min behind ✗ " +
				say.Of(diagnosis.ClockDiffers).From("web1").Advice("web3") +
				": timedatectl set-ntp true; ssh 127.1.0.4 timedatectl set-ntp " +
				"true\n"}, ""},
		"the clock here": {4, func(w *world, _ *Server) {
			w.ahead["web2"], w.ahead["web3"], w.ahead["web4"] = -time.Minute, -time.Minute, -time.Minute
		}, []string{say.Of(diagnosis.OwnClockWrong).Headline("web1") + ": it differs from 3 of 3 other agents. web2 is " +
			"1 min behind, "}, "ssh"},
		"two clocks": {2, func(w *world, _ *Server) { w.ahead["web2"] = time.Hour },
			[]string{say.Of(diagnosis.ClockDiffers).From("web1").Headline("web2") + ": web2 is 1 h ahead ✗ "}, ""},
		"others can't look it up": {3, func(w *world, _ *Server) {
			w.seen = awa.NodeStatus{Verdict: awa.Offline, Stage: awa.StageResolve, Error: awa.NoSuchHost}
		}, []string{"web2 and web3 can't look up 127.1.0.2: no such host ✗ "}, "ADDRESS"},
		"a condition": {3, func(w *world, _ *Server) {
			w.health = []awa.Condition{awa.NewCondition(awa.Duplicate, "web1", "another agent claims it", "stop that one"),
				{Code: awa.Duplicate, Agent: "web2", Text: "web2 is not here"}}
		}, []string{say.Of(awa.Duplicate).Headline("web1") + " (DUPLICATE): another agent claims it ✗ Stop " +
			"that one: \n"}, "not here"},
		"no node list, and an agent in join that is down": {3, func(w *world, s *Server) {
			s.Join, s.Stored = []string{w.nodes[1].Addr(), w.nodes[2].Addr()}, func() ([]awa.Node, error) { return nil, nil }
			w.fails["web1"], w.fails["web3"] = refused, refused
		}, []string{say.AgentDown.Line("127.1.0.4") + " ✗ "}, "not on the node list"},
		"voters with another key are not lost": {3, func(w *world, _ *Server) {
			w.fails["web2"], w.fails["web3"] = otherKey, otherKey
			w.health = []awa.Condition{{Code: awa.NoMajority, Text: "the node list can't be changed here: …"}}
		}, []string{say.Of(diagnosis.OwnKeyWrong).From("web1").Headline("web2 and web3") + ": "}, "NO_MAJORITY"},
		"an address in join that is gone": {3, func(w *world, s *Server) {
			s.Join = []string{"127.9.9.9:7"}
			w.fails[""] = silent
		}, []string{"3 of 3 agents answer\n", "127.9.9.9 is in join, not on the node list, and does not answer. "}, "✗"},
		"an address in join that is gone, like all agents": {2, func(w *world, s *Server) {
			s.Join = []string{"127.9.9.9:7"}
			w.fails[""], w.fails["web2"] = silent, silent
		}, []string{"127.9.9.9 is in join, not on the node list, and does not answer ✗ "}, "needs join only"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(test.nodes)
			s := w.server(t)
			test.breaks(w, &s)
			got := print(Look(t.Context(), s))
			for _, want := range test.want {
				if !strings.Contains("\n"+got, "\n"+want) {
					t.Errorf("want %q in\n%s", want, got)
				}
			}
			if test.not != "" && strings.Contains(got, test.not) {
				t.Errorf("%q is in\n%s", test.not, got)
			}
		})
	}
}

// hung never answers.
type hung struct{ *world }

// Ping implements Asker.
func (hung) Ping(ctx context.Context, _ string, _ bool) (awa.Self, error) {
	<-ctx.Done()
	return awa.Self{}, connect(timeoutError{})
}

// Doctor ends in time even if no agent answers and an inspection hangs.
func TestLook_inTime(t *testing.T) {
	w := newWorld(1000)
	s := w.server(t)
	s.Ask, s.Stored = hung{w}, func() ([]awa.Node, error) { return w.nodes, nil }
	end := make(chan struct{})
	defer close(end)
	stuck := inspection{"disk", func(context.Context, *exam) []Finding {
		<-end
		return nil
	}}
	const within = 200 * time.Millisecond
	began := time.Now()
	found := run(t.Context(), s, append(allInspections(), stuck), within)
	if took := time.Since(began); took > testaid.Stretch(5*within) {
		t.Errorf("it took %v", took)
	}
	if last := found[len(found)-1]; !last.Fault || last.Text != "The disk check didn't finish within 200 ms" {
		t.Errorf("found %s", print(found))
	}
}

// TestLook_service covers the states that systemd reports for the service.
func TestLook_service(t *testing.T) {
	for name, test := range map[string]struct {
		unit    string
		stopped error
		want    string
	}{
		"well": {"LoadState=loaded\nActiveState=active\nUnitFileState=enabled\n", nil,
			"The service awa-agent starts at boot\n"},
		"systemctl says nothing": {"", nil, ""},
		"not enabled": {"LoadState=loaded\nActiveState=active\nUnitFileState=disabled\n", nil, "The service awa-agent " +
			"does not start at boot ✗ Enable it: systemctl enable awa-agent\n"},
		"failed": {"LoadState=loaded\nActiveState=failed\nUnitFileState=enabled\nInvocationID=7\n", syscall.ECONNREFUSED,
			"The agent is not running. Its last message: no room ✗ Start it. If it exits again, " +
				"journalctl -u awa-agent shows why: " +
				"systemctl restart awa-agent\n"},
		"masked": {"LoadState=masked\nActiveState=inactive\nUnitFileState=masked\n", syscall.ECONNREFUSED,
			"The agent is not running: its service is masked, which keeps it from starting ✗ Unmask it, then start it: " +
				"systemctl unmask awa-agent; systemctl enable --now awa-agent\n"},
		"not installed": {"LoadState=not-found\nActiveState=inactive\n", syscall.ECONNREFUSED,
			"The agent is not running ✗ Start it: awa-agent run\n"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(2)
			s := w.server(t)
			s.Run = func(_ context.Context, name string, _ ...string) string {
				if name == "journalctl" {
					return "awa-agent: no room\n"
				}
				return test.unit
			}
			if test.stopped != nil {
				w.fails["web1"] = connect(test.stopped)
			}
			got := print(Look(t.Context(), s))
			if !strings.Contains("\n"+got, "\n"+test.want) || test.want == "" && strings.Contains(got, "at boot") {
				t.Errorf("want %s in\n%s", test.want, got)
			}
		})
	}
}

// The remedy must not make a configuration with passwords readable by all users.
func TestLook_secretConfiguration(t *testing.T) {
	s := newWorld(2).server(t)
	s.ConfigFile, s.User = filepath.Join(t.TempDir(), "c.json"), User{"agent", cmp.Or(os.Geteuid(), 1), 7}
	if err := os.WriteFile(s.ConfigFile, nil, 0); err != nil {
		t.Fatal(err)
	}
	for key, value := range map[string]string{"heartbeat_url": `"https://example.org/secret"`, "checks": `{"db": "db -psecret"}`} {
		s.Settings = map[string]json.RawMessage{key: []byte(value)}
		e := &exam{Server: s, unit: func() unit { return unit{ours: true} }}
		if got := print(configFile(t.Context(), e)); !strings.Contains(got, "chgrp 7 ") || strings.Contains(got, "chmod 644") {
			t.Errorf("%s: it says\n%s", key, got)
		}
	}
}

// The last line of a failing script's output is shown only once.
func TestLook_notify(t *testing.T) {
	w := newWorld(1)
	s := w.server(t)
	s.Notify, s.OnEvent = true, filepath.Join(t.TempDir(), "notify")
	if err := testaid.WriteProgram(s.OnEvent, []byte("#!/bin/sh\necho no mail server; exit 1\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	found := Look(t.Context(), s)
	last := found[len(found)-1]
	if want := "A test message through on_event failed: " + s.OnEvent + " failed: exit status 1"; last.Text != want ||
		strings.Join(last.Output, "\n") != "no mail server" {
		t.Errorf("want %s in\n%s%q", want, print(found), last.Output)
	}
}

// Doctor notices that DNS has this server's old address, even though its own /etc/hosts hides that.
func TestLook_oldName(t *testing.T) {
	dir := t.TempDir()
	const getent = "#!/bin/sh\n[ \"$*\" = '-s dns ahosts -- localhost' ] && echo '10.9.9.9        STREAM localhost'\n"
	testaid.NoError(t, testaid.WriteProgram(filepath.Join(dir, "getent"), []byte(getent), 0o700))
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	w := newWorld(3)
	s := w.server(t)
	s.Host, w.nodes[0].Host = "localhost", "localhost"
	w.seen = awa.NodeStatus{Verdict: awa.Offline, Stage: awa.StageConnect, Error: "no answer in time"}
	const want = "web2 and web3 can't reach web1 at 10.9.9.9, which is not its address ✗ Register its new address"
	if got := print(Look(t.Context(), s)); !strings.Contains(got, want) {
		t.Errorf("want %s in\n%s", want, got)
	}
}

// If other agents reach this server but get an unexpected answer, doctor doesn't blame a firewall.
func TestLook_mismatch(t *testing.T) {
	w := newWorld(3)
	w.seen = awa.NodeStatus{Verdict: awa.Mismatch, Error: "another agent answers there"}
	const want = "web2 and web3 get an unexpected answer from web1 at 127.1.0.2:7: another agent answers there ✗"
	if got := print(Look(t.Context(), w.server(t))); !strings.Contains(got, want) || strings.Contains(got, "firewall") {
		t.Errorf("want %s in\n%s", want, got)
	}
}

// TestServer_Set runs the commands that change a configuration.
func TestServer_Set(t *testing.T) {
	for before, want := range map[string]string{
		`{}`:                              `{"on_event":"/a/b"}`,
		`{"first": true}`:                 `{"first":true,"on_event":"/a/b"}`,
		"{\n\t\"on_event\" : \"/x/y\"\n}": `{"on_event":"/a/b"}`,
	} {
		file := filepath.Join(t.TempDir(), "it's.json")
		s := Server{ConfigFile: file}
		err := errors.Join(os.WriteFile(file, []byte(before), 0o600), json.Unmarshal([]byte(before), &s.Settings))
		testaid.NoError(t, err)
		command := s.Set("on_event", "/a/b")
		if out, err := exec.Command("sh", "-c", command).CombinedOutput(); err != nil {
			t.Fatalf("sh -c %q: %v, want success: %s", command, err, out)
		}
		text, err := os.ReadFile(file)
		var after map[string]any
		if err := errors.Join(err, json.Unmarshal(text, &after)); err != nil {
			t.Errorf("%s makes %s: %v", command, text, err)
		}
		if got, _ := json.Marshal(after); string(got) != want {
			t.Errorf("%s makes %s, want %s", command, got, want)
		}
	}
}

// distant is a world in which web2 answers only after the usual ping timeout; see awa.Overtime.
type distant struct{ *world }

type slowSetUp struct {
	timeoutError
	answer awa.Self
}

func (s slowSetUp) Await(context.Context) (awa.Self, error) { return s.answer, nil }

func (d distant) Ping(ctx context.Context, addr string, fresh bool) (awa.Self, error) {
	self, err := d.world.Ping(ctx, addr, fresh)
	if self.Name == "web2" {
		return awa.Self{}, &awa.PingError{Stage: awa.StageReply, Err: slowSetUp{answer: self}}
	}
	return self, err
}

func TestLook_distantAgent(t *testing.T) {
	w := newWorld(2)
	s := w.server(t)
	s.Ask = distant{w}
	if found := print(Look(t.Context(), s)); strings.Contains(found, "✗") {
		t.Errorf("found %s", found)
	}
}
