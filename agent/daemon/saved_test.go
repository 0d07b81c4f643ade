package daemon_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/agent/list/backup"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/testaid"
)

// saveChanges writes a file of saved changes that is age old into an agent's data directory.
func saveChanges(t *testing.T, c *awatest.Cluster, i int, age time.Duration) (path string) {
	t.Helper()
	set, err := c.Client().Sync(t.Context(), c.Addr(i), awa.Position{}, 1)
	testaid.NoError(t, err)
	set.State = 1
	path, err = backup.SetAside(c.Dir(i), set, awa.Position{}, "a test", time.Now().Add(-age))
	testaid.NoError(t, err)
	return path
}

// awaitCheck waits until the answer to /check with the query starts with want, on every agent.
func awaitCheck(t *testing.T, c *awatest.Cluster, query, want string) {
	t.Helper()
	for i := range c.Len() {
		c.Wait(want, func() error {
			if _, line := getPage(t, c, i, "/check"+query); !strings.HasPrefix(line, want) {
				return fmt.Errorf("agent %d says %s", i, line)
			}
			return nil
		})
	}
}

func TestSetAside_warnsForADay(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	const saved = "Changes of n1 were saved to a file"
	server := newNtfy(t)
	c := awatest.New(t, 2, withWeb(func(cfg *daemon.Config) { cfg.Notify = server.target(t, "") }))
	awaitState := func(state string) {
		t.Helper()
		for i := range c.Len() {
			series := `awa_health_state{code="SET_ASIDE",node="n1"} ` + state
			c.Wait("the metric", func() error { return checkMetrics(t, c, i, series) })
		}
	}

	old := saveChanges(t, c, 1, 25*time.Hour)
	awaitCheck(t, c, "", "AWA OK - 2 nodes online. "+saved)
	awaitCheck(t, c, "?health=SET_ASIDE%3Dcritical", "AWA CRITICAL - "+saved)

	recent := saveChanges(t, c, 1, 23*time.Hour)
	awaitPage(t, c, 0, "/", "<h1>"+saved+"</h1>")
	awaitState("1")
	awaitCheck(t, c, "", "AWA OK - 2 nodes online. "+saved)
	server.awaitTitles(c, saved)
	if !c.Logged(1, "ERROR", "saved conflicting changes to a file", recent, "changes=1") {
		t.Error("the log doesn't name the file")
	}

	testaid.NoError(t, os.Remove(recent)) // as if a day had passed
	server.awaitTitles(c, saved+"; Saved changes of n1 are still in a file, but no longer a warning")
	awaitState("0")
	testaid.NoError(t, os.Remove(old))
	awaitCheck(t, c, "", "AWA OK - 2 nodes online |")
}

func TestSetAside_secondFileIsNotified(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	const saved = "Changes of n0 were saved to a file"
	server := newNtfy(t)
	c := awatest.New(t, 1, awatest.Configure(func(_ int, cfg *daemon.Config) { cfg.Notify = server.target(t, "") }))
	first := saveChanges(t, c, 0, time.Hour)
	server.awaitTitles(c, saved)
	second := saveChanges(t, c, 0, -2*time.Second) // surely later than the message
	server.awaitTitles(c, saved+"; "+saved)
	c.Stop(0)
	testaid.NoError(t, os.Remove(first))
	testaid.NoError(t, os.Remove(second))
	c.Start(0)
	server.awaitTitles(c, saved+"; "+saved+"; The saved changes of n0 have been handled")
}
