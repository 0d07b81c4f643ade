package daemon_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// nodeEvents returns agent i's events about a node, each as "kind: why". It omits health codes and "unreachable",
// which appears briefly if only some agents have seen the node stop. It moves "joined" to the front, because a sweep
// can see the node before that event is written.
func nodeEvents(t *testing.T, c *awatest.Cluster, i int, node string) (lines []string) {
	t.Helper()
	set, err := c.Client().Events(t.Context(), c.Addr(i), awa.EventQuery{Nodes: []string{node}})
	testaid.NoError(t, err)
	for _, e := range set.Events {
		if e.Code == "" && e.Kind != awa.EventUnreachable {
			lines = append(lines, strings.TrimSuffix(string(e.Kind)+": "+e.Why, ": "))
		}
	}
	if i := slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(l, "joined: ") }); i > 0 {
		joined := lines[i]
		lines = slices.Insert(slices.Delete(lines, i, i+1), 0, joined)
	}
	return lines
}

// awaitEvents waits until lines are agent i's latest events about the node.
func awaitEvents(t *testing.T, c *awatest.Cluster, i int, node string, lines ...string) {
	t.Helper()
	c.Wait(fmt.Sprint("events of ", node), func() error {
		all := nodeEvents(t, c, i, node)
		if n := len(all) - len(lines); n < 0 || !slices.Equal(all[n:], lines) {
			return fmt.Errorf("agent %d says of %s\n%s\nwant\n%s", i, node, strings.Join(all, "\n"), strings.Join(lines, "\n"))
		}
		return nil
	})
}

// A stopping agent also says goodbye to agents that joined after its last sweep.
func TestEvents_goodbye(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := awatest.New(t, 1, awatest.AnyVoters(), awatest.Configure(func(i int, cfg *daemon.Config) {
		if i == 0 {
			cfg.Watch = time.Hour
		}
	}))
	awaitEvents(t, c, 0, "n0", "online")
	c.Start(c.Add())
	c.WaitAll(2)
	awaitEvents(t, c, 1, "n0", "online")
	c.Stop(0)
	awaitEvents(t, c, 1, "n0", "stopped: by a signal", "offline: its agent was stopped (by a signal)")
}

// An active health code is not raised again after a restart.
func TestEvents_health(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := awatest.New(t, 1)
	c.WaitSame()
	codes := func() (all []string) {
		set, err := c.Client().Events(t.Context(), c.Addr(0), awa.EventQuery{})
		testaid.NoError(t, err)
		for _, e := range set.Events {
			if e.Code == awa.NoKey {
				all = append(all, string(e.Kind)+" "+e.Node)
			}
		}
		return all
	}
	c.Wait("NO_KEY", func() error {
		if all := codes(); !slices.Equal(all, []string{"raised n0"}) {
			return fmt.Errorf("%q", all)
		}
		return nil
	})
	awaitEvents(t, c, 0, "n0", "online") // a restart is only recognized after an earlier sweep
	c.Stop(0)
	c.Start(0)
	awaitEvents(t, c, 0, "n0", "restarted: its agent was restarted")
	if all := codes(); !slices.Equal(all, []string{"raised n0"}) {
		t.Errorf("after a restart: %q", all)
	}
}

func TestCheck(t *testing.T) {
	t.Parallel()
	c := awatest.New(t, 2, withWeb(nil))
	c.WaitSame()
	awaitAnswer := func(path string, status int, text string) {
		t.Helper()
		c.Wait(path, func() error {
			got, body := getPage(t, c, 0, path)
			if got != status || !strings.HasPrefix(body, text) {
				return fmt.Errorf("%s: %d %s", path, got, body)
			}
			return nil
		})
	}
	awaitAnswer("/check", 200, "AWA OK - 2 nodes online")
	awaitAnswer("/check?node=N1", 200, "AWA OK - n1 online")
	awaitAnswer("/check?health=NO_KEY%3Dwarning", 503, "AWA WARNING - "+say.Of(awa.NoKey).Headline("n0")+" (2 nodes online)")
	awaitAnswer("/check?c=x", 400, `{"error":"critical: \"x\" is not a range`)
	awaitAnswer("/check?verbose=1", 400, "{\"error\":\"\\\"verbose\\\" is not a parameter: use one of these check_awa flags: "+
		"warning, critical, ")
	for _, costly := range []string{strings.Repeat("exclude=*z&", 600), "exclude=" + strings.Repeat("*[a-z]", 1000)} {
		awaitAnswer("/check?"+costly, 400, `{"error":"exclude: at most 20 patterns of at most 100 bytes are allowed here`)
	}
	awaitAnswer("/healthz", 200, "ok\n")
	c.Kill(1)
	awaitAnswer("/check", 503, "AWA CRITICAL - "+say.Offline("n1")+": ")
	awaitAnswer("/check?exclude=n1", 200, "AWA OK - 1 node online")
	awaitAnswer("/healthz", 200, "ok\n")
}

// An agent without a node list is healthy, but its /check is UNKNOWN.
func TestCheck_notJoined(t *testing.T) {
	t.Parallel()
	d, err := daemon.Open(daemon.Config{Name: "n0", Host: "127.0.0.1", Listen: "127.0.0.1:0", DataDir: t.TempDir(),
		Join: []string{"127.0.0.1:1"}, Web: "127.0.0.1:0", Log: slog.New(slog.DiscardHandler)})
	testaid.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- d.Run(ctx) }()
	for path, want := range map[string]string{"/check": "503 AWA UNKNOWN - agent n0 has no node list yet", "/healthz": "200 ok",
		"/": "200 <!DOCTYPE html>"} {
		resp, err := http.Get("http://" + d.WebAddr() + path)
		testaid.NoError(t, err)
		b, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		text := fmt.Sprintf("%d %s", resp.StatusCode, b)
		if path == "/" && !strings.Contains(text, "<h1>agent n0 has no node list yet") {
			t.Errorf("the page is %s", text)
		}
		if err != nil || !strings.HasPrefix(text, want) {
			t.Errorf("GET %s = %s, %v; want the prefix %q", path, text, err, want)
		}
	}
	cancel()
	if err := errors.Join(<-ended, d.Close()); err != nil {
		t.Error(err)
	}
}
