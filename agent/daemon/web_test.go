package daemon_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// withWeb gives each agent a web port. If more is not nil, it changes the configuration further.
func withWeb(more func(cfg *daemon.Config)) awatest.Option {
	return awatest.Configure(func(_ int, cfg *daemon.Config) {
		cfg.Web = "127.0.0.1:0"
		if more != nil {
			more(cfg)
		}
	})
}

// getPage fetches path from agent i's web port over a new connection, and returns the status code and the body.
func getPage(t *testing.T, c *awatest.Cluster, i int, path string) (int, string) {
	t.Helper()
	client := http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	r, err := client.Get("http://" + c.WebAddr(i) + path)
	testaid.NoError(t, err)
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	testaid.NoError(t, err)
	return r.StatusCode, string(b)
}

// checkMetrics returns an error unless agent i's /metrics has all the lines.
func checkMetrics(t *testing.T, c *awatest.Cluster, i int, lines ...string) error {
	t.Helper()
	status, text := getPage(t, c, i, "/metrics")
	for _, want := range lines {
		if status != http.StatusOK || !strings.Contains("\n"+text, "\n"+want+"\n") {
			return fmt.Errorf("no %s in\n%d %s", want, status, text)
		}
	}
	return nil
}

// getTargets returns the targets in agent i's /sd, by node name.
func getTargets(t *testing.T, c *awatest.Cluster, i int) map[string]string {
	t.Helper()
	status, text := getPage(t, c, i, "/sd")
	var groups []struct {
		Targets []string
		Labels  map[string]string
	}
	if err := json.Unmarshal([]byte(text), &groups); err != nil || status != http.StatusOK {
		t.Fatalf("/sd: %d %s (%v)", status, text, err)
	}
	all := map[string]string{}
	for _, g := range groups {
		all[g.Labels["__meta_awa_node"]] = strings.Join(g.Targets, " ")
	}
	return all
}

// Requests for /metrics, /sd and the status page never cause a ping.
func TestWeb_noSweep(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	var pings atomic.Int32
	node := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/ping" {
			pings.Add(1)
		}
	}))
	defer node.Close()
	at, err := url.Parse(node.URL)
	testaid.NoError(t, err)
	c := awatest.New(t, 1, withWeb(func(cfg *daemon.Config) {
		cfg.Watch = time.Hour
		dial := cfg.Dial
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr == at.Host {
				return new(net.Dialer).DialContext(ctx, network, addr)
			}
			return dial(ctx, network, addr)
		}
	}))
	// A sweep of an empty list is repeated soon, despite the interval of an hour.
	c.Wait("the first sweep of a node is over", func() error { return checkMetrics(t, c, 0, `awa_nodes{verdict="online"} 1`) })
	c.MustEdit(0, awa.Edit{Action: awa.Create, Data: fmt.Appendf(nil, `{"name":"x","host":"127.0.0.1","port":%q}`,
		at.Port())})
	sweptAt := func() string {
		_, text := getPage(t, c, 0, "/metrics")
		_, after, _ := strings.Cut(text, "\nawa_last_sweep_timestamp_seconds ")
		line, _, _ := strings.Cut(after, "\n")
		return line
	}
	first := sweptAt()
	for range 20 {
		if again := sweptAt(); again != first || first == "" {
			t.Fatalf("swept at %q, and at %q", first, again)
		}
		if all := getTargets(t, c, 0); all["x"] != "127.0.0.1:"+at.Port() {
			t.Fatalf("targets %v", all)
		}
	}
	for _, path := range []string{"/", "/?others=show", "/?refresh=off", "/?others=show&refresh=off", "/?x=y"} {
		awaitPage(t, c, 0, path, "checked by n0 ")
	}
	if n := pings.Load(); n != 0 {
		t.Errorf("%d pings", n)
	}
	liveStatus(t, c, 0)
	if pings.Load() == 0 {
		t.Error("a live status must ping the node, else this test shows nothing")
	}
}

// Before its first sweep, an agent says that it is starting. It does not serve data that looks like an outage.
func TestWeb_start(t *testing.T) {
	t.Parallel()
	const hangs = "192.0.2.1:1" // dialing this address blocks until gate is closed
	gate := make(chan struct{})
	c := awatest.New(t, 2, awatest.Idle(), withWeb(func(cfg *daemon.Config) {
		cfg.PingTimeout = 10 * time.Second
		dial := cfg.Dial
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr == hangs {
				select {
				case <-gate:
				case <-ctx.Done():
				}
				return nil, net.ErrClosed
			}
			return dial(ctx, network, addr)
		}
	}))
	expectNoData := func(i int, want string) {
		t.Helper()
		if status, text := getPage(t, c, i, "/sd"); status != http.StatusServiceUnavailable || !strings.HasPrefix(text, want) {
			t.Errorf("/sd: %d %s\nwant %s", status, text, want)
		}
		status, text := getPage(t, c, i, "/metrics")
		for _, early := range []string{"awa_node_", "awa_nodes", "awa_problem", "awa_last_sweep", "awa_isolated",
			"awa_majority"} {
			if status != http.StatusOK || strings.Contains(text, early) {
				t.Errorf("before the first sweep: %d, %s in\n%s", status, early, text)
			}
		}
	}
	c.Start(1)
	expectNoData(1, `{"error":"agent n1 has no node list yet`)
	if err := checkMetrics(t, c, 1, "awa_list_state 0"); err != nil {
		t.Error(err)
	}
	c.Start(0)
	c.WaitAll(2)
	c.Wait("agent 0 has swept", func() error { return checkMetrics(t, c, 0, `awa_nodes{verdict="online"} 2`) })
	c.MustEdit(0, awa.Edit{Action: awa.Create, Data: []byte(`{"name":"x","host":"192.0.2.1","port":1}`)})
	c.Stop(0)
	c.Start(0)
	expectNoData(0, `{"error":"agent n0 was just started and has not seen the nodes yet: ask again in a `+
		`few seconds","code":"starting"}`)
	close(gate)
	c.Wait("it has swept", func() error {
		return checkMetrics(t, c, 0, `awa_node_online{node="n1"} 1`, `awa_node_online{node="x"} 0`)
	})
	if all := getTargets(t, c, 0); len(all) != 3 {
		t.Errorf("targets %v", all)
	}
}

// awaitPage waits until path on agent i contains all the texts, and returns the body.
func awaitPage(t *testing.T, c *awatest.Cluster, i int, path string, texts ...string) (body string) {
	t.Helper()
	c.Wait(path, func() error {
		status := 0
		status, body = getPage(t, c, i, path)
		for _, want := range texts {
			if status != 200 || !strings.Contains(body, want) {
				return fmt.Errorf("%d, without %q: %s", status, want, body)
			}
		}
		return nil
	})
	return body
}

func TestPage(t *testing.T) {
	t.Parallel()
	c := awatest.New(t, 3, withWeb(nil))
	c.WaitSame()
	awaitPage(t, c, 0, "/", "<h1>All 3 nodes are online</h1>", "checked by n0 ", `<a href="?node=n1">n1</a>`,
		"pause&nbsp;refresh")
	awaitPage(t, c, 0, "/?node=n1", `<a href="http://`+c.WebAddr(1)+`/`)
	awaitPage(t, c, 0, "/?refresh=off", "resume&nbsp;refresh")

	c.Kill(1)
	awaitPage(t, c, 0, "/", "<h1>"+say.Offline("n1")+"</h1>", `<tr class="off">`, "<b>n1</b> is offline after ",
		"n1</a>: "+say.AgentDown.Why()+"</h2>")
}

func TestPage_edits(t *testing.T) {
	t.Parallel()
	c := awatest.New(t, 1, withWeb(nil))
	c.WaitSame()
	_, n := c.MustEdit(0, awatest.CreateEdit("gone"))
	awaitPage(t, c, 0, "/", "gone was added")
	c.MustEdit(0, awatest.DeleteEdit(n.ID))
	awaitPage(t, c, 0, "/", "gone was removed")
}

// An agent that can no longer check the nodes marks its page as stale, and doesn't show the last OK.
func TestPage_stale(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	var outOfFiles atomic.Bool
	var ahead atomic.Int64
	c := awatest.New(t, 2, withWeb(func(cfg *daemon.Config) {
		dial := cfg.Dial
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if outOfFiles.Load() {
				return nil, &net.OpError{Op: "dial", Err: os.NewSyscallError("socket", syscall.EMFILE)}
			}
			return dial(ctx, network, addr)
		}
		cfg.Clock = func() time.Time {
			return time.Now().Add(time.Duration(ahead.Load()))
		}
	}))
	c.WaitSame()
	awaitPage(t, c, 0, "/", "<h1>Both nodes are online")
	outOfFiles.Store(true)
	c.Kill(1)
	// A sweep can succeed over a kept connection. If the clock jumped during that sweep, it would find a wrong clock.
	c.Wait("n0 runs out of files", func() error {
		if !c.Logged(0, "some nodes not checked") {
			return errors.New("no sweep has failed")
		}
		return nil
	})
	ahead.Store(int64(10 * time.Minute))
	awaitPage(t, c, 0, "/", "This page is ", "<h1>n0 hasn&#39;t checked the nodes for ")
	if status, body := getPage(t, c, 0, "/healthz"); status != 503 {
		t.Errorf("/healthz of an agent that can't look at any node: %d %s", status, body)
	}
	outOfFiles.Store(false)
}
