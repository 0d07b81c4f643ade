package main

import (
	"context"
	"slices"
	"strings"
	"testing"

	"are-we-alive/pkg/alias"
	"are-we-alive/pkg/awa"
)

// selectingAgent answers with only the nodes that it is asked for, like a real agent.
type selectingAgent struct {
	fake
	names []string
}

func (a *selectingAgent) statusOf(isWanted func(name string) bool) (awa.ClusterStatus, error) {
	st := cluster(len(a.names))
	for i, name := range a.names {
		st.Nodes[i].Node.Name = name
	}
	st.Nodes = slices.DeleteFunc(st.Nodes, func(n awa.NodeStatus) bool { return !isWanted(n.Node.Name) })
	return st, nil
}

func (a *selectingAgent) ClusterStatus(_ context.Context, _ string, _ bool, names ...string) (awa.ClusterStatus, error) {
	return a.statusOf(func(name string) bool { return len(names) == 0 || slices.Contains(names, name) })
}

func (a *selectingAgent) HostStatus(_ context.Context, _, asked string) (awa.ClusterStatus, error) {
	return a.statusOf(func(name string) bool { return name == asked || alias.Match(name, asked) })
}

func TestCheck_unknownShortNameLeadsToFullName(t *testing.T) {
	agent := &selectingAgent{names: []string{"n1", "db1.example.com", "db10.example.com", "mail.eu", "mail.us"}}
	for args, want := range map[string]struct {
		code int
		text string
	}{
		"--node DB1":                      {3, "DB1 is not on the node list of n1: did you mean db1.example.com?"},
		"--node db1 --mesh":               {3, ": did you mean db1.example.com?"},
		"--node db1,db1.example.com":      {3, ": did you mean db1.example.com?"},
		"--node n1,db1,db10":              {3, ": did you mean db1.example.com, db10.example.com?"},
		"--node mail":                     {3, ": did you mean mail.eu or mail.us?"},
		"--node n1.example.com":           {3, ": did you mean n1?"},
		"--node db":                       {3, ": to see the names"},
		"--node db1.example.com":          {0, "db1.example.com online"},
		"--as service --for x --node db1": {0, "db1 is not a node: did you mean db1.example.com?"},
	} {
		code, out, _ := checkWith(t, t.Context(), agent, strings.Fields(args)...)
		if code != want.code || !strings.Contains(out, want.text) {
			t.Errorf("%s: exit code %d with %q, want %v", args, code, out, want)
		}
	}
}
