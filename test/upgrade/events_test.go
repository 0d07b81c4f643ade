//go:build system

package upgrade

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// TestData_events checks that an upgrade keeps the recorded events and the cluster name. d12ac39 has neither.
func TestData_events(t *testing.T) {
	t.Parallel()
	forCommits(t, releases.Since("ce9a265"), func(t *testing.T, commit string) {
		c := newCluster(t, commit, "", 1)
		c.start(1)
		a := c.agents[0]
		c.run(c.agent, a, "cluster", "name", "prod")
		c.run(c.agent, a, "node", "add", "x1", "127.0.0.1", c.port)
		var want []storedEvent
		testaid.Await(t, time.Minute, func() error {
			want = c.events(c.agent, a)
			if !slices.ContainsFunc(want, func(e storedEvent) bool { return e.Node == "x1" && e.Event == "offline" }) {
				return fmt.Errorf("x1 is not offline in the events %+v", want)
			}
			return nil
		})

		c.upgrade(a)
		c.awaitOK(program.Path("check_awa"), 1)
		got := c.events(program.Path("awa-agent"), a)
		if len(got) < len(want) || !slices.Equal(got[:len(want)], want) {
			t.Errorf("the events are\n%+v, want them to start with\n%+v", got, want)
		}
		if name := c.ask(program.Path("check_awa"), a).Name; name != "prod" {
			t.Errorf("the cluster name is %q, want prod", name)
		}
	})
}

// storedEvent is an event as awa-agent events -o json prints it.
type storedEvent struct {
	ID                   int
	At, Event, Node, Why string
}

// events returns an agent's events as the given awa-agent prints them, in the order in which they were stored.
func (c *cluster) events(agent string, a *program.Agent) []storedEvent {
	c.t.Helper()
	out, err := c.try(agent, a, "events", "-o", "json")
	testaid.NoError(c.t, err)
	var events []storedEvent
	for line := range strings.Lines(out) {
		var e storedEvent
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			c.t.Fatalf("an event of %s: %v: %s", a.Name, err, line)
		}
		events = append(events, e)
	}
	// The command sorts by time, and a health code can be stored later than the time it shows.
	slices.SortFunc(events, func(a, b storedEvent) int { return cmp.Compare(a.ID, b.ID) })
	return events
}
