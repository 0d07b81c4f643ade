package cli

import (
	"fmt"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// pathStatus has the agents app1, db1 and web1, of which app1 doesn't reach db1, and two other nodes.
func pathStatus() awa.ClusterStatus {
	agent := func(id uint64, name string, missed ...uint64) awa.NodeStatus {
		return awa.NodeStatus{Node: awa.Node{ID: id, Name: name, UID: name}, Verdict: awa.Online,
			Self: &awa.Self{Sees: append([]uint64{}, missed...)}}
	}
	st := awa.ClusterStatus{Agent: "web1", Nodes: []awa.NodeStatus{
		agent(1, "app1", 2), agent(2, "db1"), agent(3, "web1"), agent(4, "till"),
		{Node: awa.Node{ID: 5, Name: "printer"}.WithTCP([]awa.Port{631}), Verdict: awa.Online},
	}}
	st.Nodes[0].BrokenPaths = []awa.BrokenPath{{Peer: "db1"}}
	st.Nodes[3].Node = st.Nodes[3].Node.WithOutboundOnly(true)
	return st
}

// A path counts as soon as an end misses the other, although that end reports it as broken only some seconds later.
func TestPathAccept_allLeavesOutWhatNeverWorked(t *testing.T) {
	t.Parallel()
	st := awa.ClusterStatus{Agent: "n1"}
	for i, self := range []awa.Self{
		{Sees: []uint64{4, 5, 6}, NeverReached: []uint64{5}, BrokenPaths: []awa.BrokenPath{{Peer: "n4"}}},
		{Sees: []uint64{4, 5, 6}, NeverReached: []uint64{5}},
		{Sees: []uint64{6}},
		{Sees: []uint64{1, 6}},
		{Sees: []uint64{1, 6}, NeverReached: []uint64{1}},
		{},
	} {
		name := fmt.Sprint("n", i+1)
		st.Nodes = append(st.Nodes,
			awa.NodeStatus{Node: awa.Node{ID: uint64(i + 1), Name: name, UID: name}, Verdict: awa.Online, Self: &self})
	}
	st.Nodes[5].Verdict = awa.Offline
	broken, neverWorked := failingPaths(st)
	var out strings.Builder
	testaid.NoError(t, acceptedPaths{Paths: namesOfPaths(broken), NeverWorked: namesOfPaths(neverWorked)}.print(&out))
	const want = `The path between n1 and n4 is accepted as closed.
The path between n2 and n4 is accepted as closed.
Once a path works again, it is watched again.

Left out: 2 paths that never worked. If that is on purpose, run:
awa-agent path accept n5 n1 n2
`
	if got := out.String(); got != want {
		t.Errorf("path accept --all prints\n%swant\n%s", got, want)
	}
}

func TestPathAccept_selectsPaths(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"--all":         "app1 db1",
		"DB1 app1 app1": "db1 app1",
		"db1 app1 web1": "the path between db1 and web1 works: accept it after you have closed it",
		"db1 db1":       "db1 is both ends of a path: name two different nodes",
		"db1 db2":       `"db2" is not on the node list: to see the names, run awa-agent node list`,
		"db1 till":      "till is outbound-only, so none of its paths needs to be accepted",
		"db1 printer": "printer has no agent: to limit the agents that watch it, " +
			"use awa-agent node set printer --from KEY=VALUE",
	} {
		cmd := pathAcceptCmd{All: true}
		if args != "--all" {
			cmd = pathAcceptCmd{Names: strings.Fields(args)}
		}
		var got []string
		paths, err := cmd.selectPaths(pathStatus())
		for _, p := range paths {
			got = append(got, p[0].Node.Name, p[1].Node.Name)
		}
		if err != nil {
			got = append(got, err.Error())
		}
		if strings.Join(got, " ") != want {
			t.Errorf("path accept %s selects %q, want %q", args, got, want)
		}
	}
}
