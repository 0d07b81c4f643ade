package test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// cluster is a group of agents that share a node list.
type cluster struct {
	t      *testing.T
	agents []*agent
}

// newCluster starts n agents, a1 first, with extra arguments for run. It waits until each has a
// list of n nodes.
func newCluster(t *testing.T, n int, args ...string) *cluster {
	t.Helper()
	c := &cluster{t: t}
	for i := range n {
		c.add(fmt.Sprintf("a%d", i+1), args...)
	}
	return c
}

// add starts an agent and waits until all agents list it, so that node ids follow the order of the calls.
func (c *cluster) add(name string, args ...string) *agent {
	c.t.Helper()
	how := "--first"
	if len(c.agents) > 0 {
		how = "--join=" + c.agents[0].Addr()
	}
	a := newAgent(c.t, name, append([]string{how}, args...)...)
	a.Start()
	c.agents = append(c.agents, a)
	c.awaitNodes(len(c.agents))
	return a
}

// await waits until every agent's status satisfies wanted.
func (c *cluster) await(what string, wanted func(status) bool) {
	c.t.Helper()
	testaid.Await(c.t, time.Minute, func() error {
		for _, a := range c.agents {
			if st, err := a.status(true); err != nil || !wanted(st) {
				return fmt.Errorf("agent %s lacks %s: %+v, %v", a.Name, what, st, err)
			}
		}
		return nil
	})
}

// awaitNodes waits until every agent lists n nodes.
func (c *cluster) awaitNodes(n int) {
	c.t.Helper()
	c.await(fmt.Sprint(n, " nodes"), func(st status) bool { return len(st.Nodes) == n })
}

// awaitVoters waits until every agent knows the leader and n voters. This takes 10 s, the time that
// an agent must be online to become a voter.
func (c *cluster) awaitVoters(n int) {
	c.t.Helper()
	c.await(fmt.Sprint(n, " voters and a leader"), func(st status) bool { return len(st.Voters) == n && st.Leader != "" })
}

// awaitLeader waits until all agents agree on a leader.
func (c *cluster) awaitLeader() (leader *agent, others []*agent) {
	c.t.Helper()
	i := -1
	c.await("the common leader", func(st status) bool {
		if st.Agent == c.agents[0].Name {
			i = slices.IndexFunc(c.agents, func(a *agent) bool { return a.Name == st.Leader })
		}
		return i >= 0 && st.Leader == c.agents[i].Name
	})
	return c.agents[i], slices.Concat(c.agents[:i], c.agents[i+1:])
}

// status holds the fields of GET /v1/status that these tests use.
type status struct {
	Agent, Leader string
	State         uint64
	Voters        []string
	SweptAt       string `json:"swept_at"`
	Nodes         []struct{ Name, Verdict string }
}

// status returns the agent's view of the cluster. If cached is true, it is the result of the last sweep.
func (a *agent) status(cached bool) (st status, err error) {
	path := "/v1/status"
	if cached {
		path += "?cached=1"
	}
	b, err := a.get(path)
	if err == nil {
		err = json.Unmarshal(b, &st)
	}
	return st, err
}

// difference shows two texts, starting where they first differ.
func difference(a, b []byte) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	show := func(b []byte) string { return fmt.Sprintf("%.300s", b[min(max(0, n-50), len(b)):]) }
	return fmt.Sprintf("…%s\n…%s", show(a), show(b))
}
