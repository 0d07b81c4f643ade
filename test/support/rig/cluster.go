package rig

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// Cluster is a group of agents that share a node list.
type Cluster struct {
	T      *testing.T
	Agents []*Agent
}

// NewCluster starts n agents, a1 first, with extra arguments for run. It waits until each has a
// list of n nodes.
func NewCluster(t *testing.T, n int, args ...string) *Cluster {
	t.Helper()
	c := &Cluster{T: t}
	for i := range n {
		c.Add(fmt.Sprintf("a%d", i+1), args...)
	}
	return c
}

// NewHealthyCluster is like NewCluster, with a key file ("" for none). It waits until check_awa says OK at each agent.
// Methods that use plain HTTP, such as Await, work only without a key.
func NewHealthyCluster(t *testing.T, key string, n int, args ...string) *Cluster {
	t.Helper()
	c := &Cluster{T: t}
	args = append([]string{"--key-file", key}, args...)
	for i := range n {
		a := c.start(fmt.Sprintf("a%d", i+1), args...)
		a.Key = key
	}
	for _, a := range c.Agents {
		a.AwaitOutput("check_awa", fmt.Sprintf("^AWA OK - %d node", n))
	}
	return c
}

// Add starts an agent and waits until all agents list it, so that node ids follow the order of the calls.
func (c *Cluster) Add(name string, args ...string) *Agent {
	c.T.Helper()
	a := c.start(name, args...)
	c.AwaitNodes(len(c.Agents))
	return a
}

// start starts an agent that founds the cluster or joins it.
func (c *Cluster) start(name string, args ...string) *Agent {
	c.T.Helper()
	how := "--first"
	if len(c.Agents) > 0 {
		how = "--join=" + c.Agents[0].Addr()
	}
	a := NewAgent(c.T, name, append([]string{how}, args...)...)
	a.Start()
	c.Agents = append(c.Agents, a)
	return a
}

// Await waits until every agent's status satisfies wanted.
func (c *Cluster) Await(what string, wanted func(Status) bool) {
	c.T.Helper()
	testaid.Await(c.T, time.Minute, func() error {
		for _, a := range c.Agents {
			if st, err := a.Status(true); err != nil || !wanted(st) {
				return fmt.Errorf("agent %s lacks %s: %+v, %v", a.Name, what, st, err)
			}
		}
		return nil
	})
}

// AwaitNodes waits until every agent lists n nodes.
func (c *Cluster) AwaitNodes(n int) {
	c.T.Helper()
	c.Await(fmt.Sprint(n, " nodes"), func(st Status) bool { return len(st.Nodes) == n })
}

// AwaitVoters waits until every agent knows the leader and n voters. This takes 10 s, the time that
// an agent must be online to become a voter.
func (c *Cluster) AwaitVoters(n int) {
	c.T.Helper()
	c.Await(fmt.Sprint(n, " voters and a leader"), func(st Status) bool { return len(st.Voters) == n && st.Leader != "" })
}

// AwaitLeader waits until all agents agree on a leader.
func (c *Cluster) AwaitLeader() (leader *Agent, others []*Agent) {
	c.T.Helper()
	i := -1
	c.Await("the common leader", func(st Status) bool {
		if st.Agent == c.Agents[0].Name {
			i = slices.IndexFunc(c.Agents, func(a *Agent) bool { return a.Name == st.Leader })
		}
		return i >= 0 && st.Leader == c.Agents[i].Name
	})
	return c.Agents[i], slices.Concat(c.Agents[:i], c.Agents[i+1:])
}

// Status holds the fields of GET /v1/status that these tests use.
type Status struct {
	Agent, Leader string
	State         uint64
	Voters        []string
	SweptAt       string `json:"swept_at"`
	Nodes         []struct{ Name, Verdict string }
}

// Status returns the agent's view of the cluster. If cached is true, it is the result of the last sweep.
func (a *Agent) Status(cached bool) (st Status, err error) {
	path := "/v1/status"
	if cached {
		path += "?cached=1"
	}
	b, err := a.Get(path)
	if err == nil {
		err = json.Unmarshal(b, &st)
	}
	return st, err
}
