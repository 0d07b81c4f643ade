//go:build system

package faults

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// noticeWithin bounds the wait for a new verdict, when ports are probed every 2 s.
const noticeWithin = 30 * time.Second

// startPollingOnly asks some of the agents every second until the test ends.
func (c *cluster) startPollingOnly(agents []*agent) *pollers {
	part := *c
	part.agents = agents
	return part.startPolling(time.Second)
}

// checkVerdict returns an error unless each agent has this verdict on the node. An offline node must make the check
// CRITICAL, and an online one must leave it OK.
func (c *cluster) checkVerdict(node, want string, agents []*agent) error {
	state, isFixed := map[string]int{"online": stateOK, "offline": stateCritical}[want]
	var checks errgroup.Group
	for _, a := range agents {
		checks.Go(func() error {
			got, err := c.check([]string{"--node", node}, a)
			if err != nil {
				return err
			}
			hasWrongState := isFixed && got.State != state
			if verdict := got.verdictOf(node); verdict != want || hasWrongState {
				return fmt.Errorf("asked %s: %s is %q, want %q: %d, %s", a.name, node, verdict, want, got.State, got.Text)
			}
			return nil
		})
	}
	return checks.Wait()
}

// wantVerdict checks that the agents have a verdict on the node now.
func (c *cluster) wantVerdict(node, want string, agents ...*agent) {
	c.t.Helper()
	testaid.NoError(c.t, c.checkVerdict(node, want, agents))
}

// awaitVerdict waits until the agents have a verdict on the node.
func (c *cluster) awaitVerdict(node, want string, agents ...*agent) {
	c.t.Helper()
	began := time.Now()
	testaid.Await(c.t, noticeWithin, func() error { return c.checkVerdict(node, want, agents) })
	c.t.Logf("%s is %s at %d agents after %.1f s", node, want, len(agents), time.Since(began).Seconds())
}

// wantSeenBy checks that an agent uses a watcher's result for the node, with no warning and without waiting for a
// timeout.
func (c *cluster) wantSeenBy(node string, at *agent, watchers []*agent) {
	c.t.Helper()
	seenBy := c.seenBy(node, at)
	if !slices.ContainsFunc(watchers, func(a *agent) bool { return slices.Contains(seenBy, a.name) }) {
		c.t.Errorf("%s says that %s is seen by %q, want a watcher", at.name, node, seenBy)
	}
	var times []time.Duration
	for range 3 {
		got := c.ask(at)
		if got.State != stateOK {
			c.t.Errorf("asked %s: %d, %s", at.name, got.State, got.Text)
		}
		times = append(times, got.took)
	}
	if fastest := slices.Min(times); fastest > testaid.Stretch(awa.DefaultPingTimeout/4) {
		c.t.Errorf("checks at %s take %v", at.name, times)
	}
}

// seenBy returns the other agents that reach a node, according to check_awa at an agent.
func (c *cluster) seenBy(node string, at *agent) []string {
	c.t.Helper()
	cmd := c.monitor.command(program.Path("check_awa"), "-o", "json", "-k", c.checkKey(), "-H", at.host.addr, "--node", node)
	out, exit := cmd.Output() // the exit code is the state
	var got struct {
		Nodes []struct {
			SeenBy []string `json:"seen_by"`
		}
	}
	if err := json.Unmarshal(out, &got); err != nil || len(got.Nodes) != 1 {
		c.t.Fatalf("asked %s about %s: %v: %s", at.name, node, exit, out)
	}
	return got.Nodes[0].SeenBy
}

// wantNeverOffline checks that no answer calls the node offline.
func wantNeverOffline(t *testing.T, node string, answers []witnessed) {
	t.Helper()
	wrong := slices.DeleteFunc(slices.Clone(answers), func(w witnessed) bool { return w.verdictOf(node) != "offline" })
	if len(wrong) > 0 {
		t.Errorf("%s is offline in %d of %d checks, first at %s at %s: %s",
			node, len(wrong), len(answers), wrong[0].asked, wrong[0].began.Format(clockFormat), wrong[0].Text)
	}
}

// Deadlines for check_awa to report a fault: at once if there is any response, even a refusal, and
// otherwise after two ping timeouts and a fifth. Both allow for program startup on a two-core
// machine.
const (
	slack  = 500 * time.Millisecond
	atOnce = 300*time.Millisecond + slack
	inAll  = 2200*time.Millisecond + slack
)
