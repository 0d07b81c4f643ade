package test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/test/program"
)

// cluster is some agents that share a list.
type cluster struct {
	t      *testing.T
	agents []*agent
}

// newCluster starts n agents, a1 first, and waits until all of them hold a
// list of n nodes; args are further ones for run.
func newCluster(t *testing.T, n int, args ...string) *cluster {
	t.Helper()
	c := &cluster{t: t}
	for i := range n {
		how := []string{"--first"}
		if i > 0 {
			how = []string{"--join", c.agents[0].Addr()}
		}
		a := newAgent(t, fmt.Sprintf("a%d", i+1), append(how, args...)...)
		a.Start()
		c.agents = append(c.agents, a)
		c.awaitNodes(len(c.agents)) // one after the other, so that a1 is node 1
	}
	return c
}

// awaitNodes waits until every agent holds so many nodes.
func (c *cluster) awaitNodes(n int) {
	c.t.Helper()
	c.await(30*time.Second, func(a *agent) error {
		st, err := a.status(true)
		if err == nil && len(st.Nodes) != n {
			err = fmt.Errorf("agent %s holds %d nodes, not %d", a.Name, len(st.Nodes), n)
		}
		return err
	})
}

// await waits until f has no error for any agent.
func (c *cluster) await(most time.Duration, f func(*agent) error) {
	c.t.Helper()
	testaid.Await(c.t, most, func() error {
		for _, a := range c.agents {
			if err := f(a); err != nil {
				return fmt.Errorf("agent %s: %w", a.Name, err)
			}
		}
		return nil
	})
}

// awaitVoters waits until every agent knows of n voters and of the leader. It
// takes as long as an agent must be online to become one: 10 s.
func (c *cluster) awaitVoters(n int) {
	c.t.Helper()
	c.await(time.Minute, func(a *agent) error {
		st, err := a.status(true)
		if err == nil && (len(st.Voters) != n || st.Leader == "") {
			err = fmt.Errorf("it knows of the voters %v and the leader %q", st.Voters, st.Leader)
		}
		return err
	})
}

// awaitLeader waits until all agents know of one and the same leader, other
// than the one named, and returns it first, then the others.
func (c *cluster) awaitLeader(not string) (leader *agent, others []*agent) {
	c.t.Helper()
	testaid.Await(c.t, 30*time.Second, func() error {
		names := map[string]bool{}
		for _, a := range c.agents {
			if !a.Alive() {
				continue
			}
			st, err := a.status(true)
			if err != nil {
				return err
			}
			names[st.Leader] = true
		}
		leader, others = nil, nil
		for _, a := range c.agents {
			if len(names) == 1 && names[a.Name] && a.Name != not {
				leader = a
			} else {
				others = append(others, a)
			}
		}
		if leader == nil {
			return fmt.Errorf("the agents see as leaders %v", names)
		}
		return nil
	})
	return leader, others
}

// status is what is used here of GET /v1/status.
type status struct {
	Agent, Leader string
	State         uint64
	Voters        []string
	SweptAt       string  `json:"swept_at"`
	TookMS        float64 `json:"took_ms"`
	Nodes         []struct {
		ID                             uint64
		Name, Host, Port, Verdict, UID string
		Status                         *struct{ UID string }
	}
}

// status asks the agent for the cluster's; cached for its last sweep's.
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

// client is for single questions; each has 5 s.
var client = &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// get asks the agent; an answer other than 200 is an error.
func (a *agent) get(path string) ([]byte, error) {
	resp, err := client.Get("http://" + a.Addr() + path)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("GET %s: %d %s", path, resp.StatusCode, b)
	}
	return b, err
}

// difference shows two texts from where they differ.
func difference(a, b []byte) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	show := func(b []byte) string { return fmt.Sprintf("%.300s", b[min(max(0, n-50), len(b)):]) }
	return fmt.Sprintf("…%s\n…%s", show(a), show(b))
}

// agent is an awa-agent process that the tests ask over plain HTTP.
type agent struct {
	*program.Agent
	t *testing.T
}

func newAgent(t *testing.T, name string, args ...string) *agent {
	t.Helper()
	return &agent{program.NewAgent(t, name, args...), t}
}
