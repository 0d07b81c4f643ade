package cli

import (
	"cmp"
	"context"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"are-we-alive/agent/cli/term"
	"are-we-alive/agent/list/backup"
	"are-we-alive/agent/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// listKeeper is an agent that edits a real node list, and contacts none of its nodes.
type listKeeper struct {
	server.Agent
	t         *testing.T
	dir, addr string

	mu      sync.Mutex
	self    awa.Self // the answer of every agent on the list
	list    *awa.List
	changes []awa.Change
	online  []string       // nodes besides a1 that Status reports as online
	site    awa.NodeStatus // what Status reports for each website; online if it is zero
	reads   int            // calls of Nodes
}

// newListKeeper returns an agent whose list has the agent a1, with the label site=b.
func newListKeeper(t *testing.T) *listKeeper {
	k := &listKeeper{t: t, dir: t.TempDir(), list: awa.NewList()}
	k.self = awa.Self{Cluster: "c", History: awa.History{Epoch: 1, ID: "ab"}, UID: awa.NewUID()}
	k.self.Name, k.self.Leader = "a1", k.self.UID
	k.addr = testaid.Serve(t, server.NewServer(server.Config{Agent: k, Log: slog.New(slog.DiscardHandler)}))
	host, port, _ := strings.Cut(k.addr, ":")
	fields := map[string]any{"name": "a1", "host": host, "port": port, "uid": k.self.UID,
		"labels": map[string]string{"site": "b"}}
	first, err := nodeEdit{action: awa.Create, fields: fields}.parse()
	testaid.NoError(t, err)
	_, _, err = k.Edit(t.Context(), first, 0)
	testaid.NoError(t, err)
	return k
}

func (k *listKeeper) Fits(awa.ParsedEdit) error { return nil }

func (k *listKeeper) Self() awa.Self {
	k.mu.Lock()
	defer k.mu.Unlock()
	self := k.self
	self.State = k.list.State()
	return self
}

func (k *listKeeper) Edit(_ context.Context, e awa.ParsedEdit, _ int) (uint64, awa.Node, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	draft := k.list.Draft()
	change, n, err := draft.DecideParsed(e, 0, 0)
	if err == nil {
		draft.Commit()
		k.changes = append(k.changes, change)
	}
	return change.ID, n, err
}

func (k *listKeeper) Nodes() (awa.NodeSet, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.reads++
	return awa.NodeSet{Cluster: "c", History: k.self.History, State: k.list.State(), Nodes: k.list.Nodes()}, nil
}

func (k *listKeeper) Changes(since uint64, _ int) ([]awa.Change, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.changes[min(since, k.list.State()):], nil
}

func (k *listKeeper) Status(awa.StatusQuery) (awa.ClusterStatus, error) {
	set, err := k.Nodes()
	self := k.Self()
	nodes := []awa.NodeStatus{{Node: set.Nodes[0], Verdict: awa.Online, Self: &self, Checks: self.Checks}}
	for _, n := range set.Nodes {
		if slices.Contains(k.online, n.Name) {
			nodes = append(nodes, awa.NodeStatus{Node: n, Verdict: awa.Online})
		}
		if n.Kind() == awa.KindHTTP {
			site := k.site
			site.Node = n
			site.Verdict = cmp.Or(site.Verdict, awa.Online)
			nodes = append(nodes, site)
		}
	}
	return awa.ClusterStatus{Agent: "a1", Nodes: nodes}, err
}

// output runs a command line, and returns all that it printed.
func (k *listKeeper) output(line string) (code int, text string) {
	k.t.Helper()
	code, out, errs := runCommand(k.t, k.dir, append(strings.Fields(line), "--agent", k.addr, "--key-file=")...)
	return code, out + errs
}

// run runs a command line that must succeed. Its output must match the patterns, but not those that start with "!".
func (k *listKeeper) run(line string, patterns ...string) {
	k.t.Helper()
	code, text := k.output(line)
	if code != 0 {
		k.t.Fatalf("%s: exit code %d\n%s", line, code, text)
	}
	for _, pattern := range patterns {
		expression, unwanted := strings.CutPrefix(pattern, "!")
		if regexp.MustCompile(expression).MatchString(text) == unwanted {
			k.t.Errorf("%s: want %s in\n%s", line, pattern, text)
		}
	}
}

// refuses runs a command line that must fail with one line, and change nothing.
func (k *listKeeper) refuses(line, want string) {
	k.t.Helper()
	before := k.Self().State
	code, text := k.output(line)
	if code == 0 || !strings.Contains(text, want) || strings.Count(text, "\n") != 1 {
		k.t.Errorf("%s: exit code %d with\n%swant %s", line, code, text, want)
	}
	if k.Self().State != before {
		k.t.Errorf("%s changed the list", line)
	}
}

func TestNodeAdd_ping(t *testing.T) {
	testaid.Slow(t)
	k := newListKeeper(t)
	k.run("node add ups1 192.0.2.9 --ping", `^ups1 is node 2 at 192.0.2.9 \(change 2\).\n$`)
	k.run("node add ups2 2001:db8::9 --ping --from site=b", `^ups2 is node 3 at 2001:db8::9 \(change 3\).\n$`)
	k.run("node add ups3.example --ping", `at ups3.example \(`)
	k.run("node list", `ups1 +192.0.2.9 +ping +\(no agent\)\n`, `ups2 .* \(no agent\) \(watched from site=b\)\n`)
	k.run("node list -o json", `"icmp": true`, `"watch_from": {\s+"site": "b"`, `!"tcp"`)
	k.run("changes --since 1", `ups1: node 2 at 192.0.2.9 \(ping\)  `, `\(ping\) \(watched from site=b\)`, "!25483")
	k.run("changes --since 1 -o json", `"addr":"2001:db8::9"`)

	k.run("node add ups1 192.0.2.9 --ping", "already up to date")
	k.run("node add ups2 2001:db8::9 --ping --from site=b", "already up to date")
	for _, other := range []string{"ups1 192.0.2.9", "ups1 192.0.2.9 25483 --tcp", "ups1 192.0.2.9 --ping --from site=b",
		"ups2 2001:db8::9 --ping", "ups2 2001:db8::9 --ping --from site=c"} {
		k.refuses("node add "+other, "is taken by node")
	}
}

func TestNodeSet_kind(t *testing.T) {
	testaid.Slow(t)
	k := newListKeeper(t)
	k.run("node add sw1 192.0.2.2 443,80 --tcp --from site=b")
	k.run("node set sw1 --ping", `at 192.0.2.2 \(`)
	k.run("node set sw1 --ping", "already up to date")
	k.run("node set sw1 --host 192.0.2.3 --label a=b")
	k.run("node list -o json", `"icmp": true`, `"watch_from"`, `!"tcp"`, `!"443"`)
	k.run("node set sw1 --tcp", "at 192.0.2.3:22 ")
	k.run("node list -o json", `"tcp"`, `"watch_from"`, `!"icmp"`)
	k.run("changes --since 1", "port 443 → none, icmp none → true", "port none → 22", "!25483")
	k.run("node add planned 192.0.2.4")
	k.run("node set planned --ping --from site=b")
	k.run("node set planned --tcp --port 443", "at 192.0.2.4:443 ")
}

func TestNodeSet_from(t *testing.T) {
	testaid.Slow(t)
	k := newListKeeper(t)
	k.run("node add bmc7 192.0.2.7 --tcp --from site=c", "Warning: no agent has the label site=c, so bmc7 ", "is node 2")
	k.run("node set bmc7 --label a=b", "!Warning")
	k.run("node set bmc7 --from site=b", "!Warning")
	k.run("node set bmc7 --from net=a,b", "Warning: no agent has the labels net=a,b site=b, ")
	k.run("node set bmc7 --from site=")
	k.run("node list", `\(watched from net=a,b\)`)
	k.run("node set bmc7 --from net=", "!Warning")
	k.run("node list -o json", "!watch_from")
	k.run("node set bmc7 --from net=", "already up to date")
}

func TestNode_refusesContradictions(t *testing.T) {
	testaid.Slow(t)
	k := newListKeeper(t)
	k.run("node add ups1 192.0.2.9 --ping")
	k.run("node add planned 192.0.2.4")
	writeFile(t, k.dir, "list", "sw1\n", 0o600)
	for line, want := range map[string]string{
		"node add x h --ping --tcp":                       "--ping and --tcp can't be combined",
		"node add x h 22 --ping":                          "--ping uses no port",
		"node add x 22 --ping":                            "--ping uses no port",
		"node add x h --from site=b":                      "--from is for nodes without an agent",
		"node add x h --ping --from site":                 `--from "site" is not a label`,
		"node add x h --ping --from site=":                "--from site= has no value",
		"node add x h --ping --from =b":                   "is not a name for a label",
		"node add x h --ping --from site=a --from site=b": "--from has two values for site",
		"node set ups1 --ping --tcp":                      "--ping and --tcp can't be combined",
		"node set ups1 --ping --port 22":                  "--ping uses no port",
		"node set ups1 --port 22":                         "ups1 is watched by ping and has no port",
		"node set a1 --ping":                              "a1 has an agent: remove the node and stop its agent, then add",
		"node set a1 --from site=b":                       "a1 has an agent, so all agents watch it",
		"node set planned --from site=b":                  "--from is for nodes without an agent",
		"node import DIR/list --yes --ping --port 22":     "--ping uses no port",
		"node import DIR/list --yes --from site":          `--from "site" is not a label`,
	} {
		k.refuses(line, want)
	}
}

func TestNodeImport_ping(t *testing.T) {
	testaid.Slow(t)
	k := newListKeeper(t)
	const again = "node import --yes DIR/list"
	writeFile(t, k.dir, "list", "sw1,192.0.2.1,3306\nsw2,192.0.2.2\n", 0o600)
	k.run(again+" --ping", `add +sw1 +192.0.2.1 +ping`, "Ignored the ports of 1 server: ping uses none", "!Warning")
	k.run(again+" --ping", "already up to date")
	k.run(again, "already up to date", "2 ping nodes", "add --port")
	k.run(again+" --port 80", `change +sw1 +192.0.2.1 +3306`, `change +sw2 +192.0.2.2 +80`, "!Ignored")
	k.run("node list -o json", `!"icmp"`)
	k.run(again+" --ping --from site=c", `change +sw2 +192.0.2.2 +ping +\(watched from site=c\)`,
		`Warning: no agent has the label site=c, so 2 nodes \(sw1 and sw2\) `)
	k.run("node list -o json", `!"tcp"`)

	writeFile(t, k.dir, "list", "sw2,192.0.2.22\nsw3,192.0.2.3\n", 0o600)
	k.run(again+" --prune", `remove +sw1`, `change +sw2 +192.0.2.22 +ping +\(watched from site=c\)`,
		`add +sw3 +192.0.2.3 +22 *\n`)
	k.run(again+" --from site=", "Made 1 change")
	k.run("node list", "!watched from", "!sw1")
}

// The commands that redo a list's changes build the same list, and so does its backup.
func TestNode_redoAndBackup(t *testing.T) {
	testaid.Slow(t)
	k := newListKeeper(t)
	for _, line := range []string{
		"add ups1 192.0.2.9 --ping --from site=b --from net=x", "set ups1 --tcp --port 22,443 --from net=",
		"set ups1 --ping --from site=c", "add sw1 192.0.2.2 --tcp", "set sw1 --from site=b", "add ups2 --ping",
	} {
		k.run("node " + line)
	}
	second, list := newListKeeper(t), replayed{nodes: map[uint64]awa.Node{}}
	for _, change := range k.changes[1:] {
		done, err := list.apply(change)
		testaid.NoError(t, err)
		for _, line := range done.commands(time.Now()) {
			second.run(strings.TrimPrefix(line, "awa-agent "))
		}
	}
	k.run("backup DIR/saved")
	saved, err := backup.Read(k.dir + "/saved")
	testaid.NoError(t, err)
	restored, err := awa.Replay(saved.Changes)
	testaid.NoError(t, err)
	for i, want := range k.list.Nodes()[1:] {
		for _, other := range []*awa.List{second.list, restored} {
			if got := other.Nodes()[i+1]; len(awa.Differences(want, got)) > 0 {
				t.Errorf("%s differs in the other cluster, want the same node: %s",
					want.Name, awa.DifferencesText(want, got))
			}
		}
	}
}

func TestWarnOfMySQLPort(t *testing.T) {
	db1 := awa.Node{Name: "db1"}.WithTCP([]awa.Port{3306})
	db2 := awa.Node{Name: "db2"}.WithTCP([]awa.Port{22, 3306})
	web := awa.Node{Name: "web"}.WithTCP([]awa.Port{22})
	for name, test := range map[string]struct {
		nodes []awa.Node
		want  string // "" for no warning
	}{
		"another port":     {[]awa.Node{web}, ""},
		"an agent's port":  {[]awa.Node{{Name: "a1", Port: 3306}}, ""},
		"the only port":    {[]awa.Node{db1}, "so give db1 another port"},
		"one of the ports": {[]awa.Node{db2}, "so give db2 another port"},
		"several nodes":    {[]awa.Node{db1, web, db2}, "so give 2 nodes (db1 and db2) another port"},
	} {
		var out strings.Builder
		warnOfMySQLPort(term.Streams{Err: &out}, test.nodes...)
		got := out.String()
		if !strings.Contains(got, test.want) || strings.Count(got, "\n") != min(len(test.want), 1) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
