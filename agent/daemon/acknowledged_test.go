package daemon_test

import (
	"context"
	"errors"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/testaid"
)

// editOnlyConn is a connection that passes requests for edits, and no others while blocked is set.
type editOnlyConn struct {
	net.Conn
	blocked *atomic.Bool
}

func (c editOnlyConn) Write(request []byte) (int, error) {
	if c.blocked.Load() && !strings.HasPrefix(string(request), "POST /v1/changes") {
		return 0, errors.New("blocked by the test")
	}
	return c.Conn.Write(request)
}

// pastEvents matches the part of the page that still names a health code after it has ended.
var pastEvents = regexp.MustCompile(`(?s)<section aria-labelledby="events">.*?</section>`)

// An agent forwards an edit and gets the answer, but not the change itself. Every read then says that its list is old.
func TestAcknowledged_editDoesNotArrive(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	var blocked atomic.Bool
	c := awatest.New(t, 2, awatest.Configure(func(_ int, cfg *daemon.Config) {
		cfg.Web = "127.0.0.1:0"
		dial := cfg.Dial
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := dial(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return editOnlyConn{conn, &blocked}, nil
		}
	}))
	c.WaitSame()
	awaitCheck(t, c, "", "AWA OK")
	awaitPage(t, c, 1, "/", "checked by n1 ")
	saysOld := func() map[string]bool {
		ctx, client, addr := t.Context(), c.Client(), c.Addr(1)
		cached, err1 := client.ClusterStatus(ctx, addr, true)
		nodes, err2 := client.Nodes(ctx, addr)
		changes, err3 := client.Changes(ctx, addr, 0, 0)
		synced, err4 := client.Sync(ctx, addr, awa.Position{}, 0)
		testaid.NoError(t, errors.Join(err1, err2, err3, err4))
		has := func(path, text string) bool {
			_, body := getPage(t, c, 1, path)
			return strings.Contains(pastEvents.ReplaceAllString(body, ""), text)
		}
		return map[string]bool{
			"cached status": hasCode(cached, awa.OldList),
			"status":        hasCode(liveStatus(t, c, 1), awa.OldList),
			"nodes":         nodes.OldList,
			"changes":       changes.OldList,
			"sync":          synced.OldList,
			"page":          has("/", "OLD_LIST"),
			"metrics":       has("/metrics", "OLD_LIST"),
			"check":         has("/check", "the node list of n1 lacks change"),
			"sd":            has("/sd", string(awa.ErrOldList)),
		}
	}

	blocked.Store(true)
	c.MustEdit(1, awatest.CreateEdit("db1"))
	for read, old := range saysOld() {
		if !old {
			t.Errorf("%s doesn't say that the list is old", read)
		}
	}
	blocked.Store(false)
	c.Wait("the list is up to date", func() error {
		for read, old := range saysOld() {
			if old {
				return errors.New(read + " says that the list is old")
			}
		}
		return nil
	})
}

// A cached answer either includes every acknowledged edit, or says that it is old.
func TestAcknowledged_cachedReads(t *testing.T) {
	t.Parallel()
	c := awatest.New(t, 1, withWeb(func(cfg *daemon.Config) { cfg.Watch = time.Hour }))
	c.Wait("the first sweep of a node is over", func() error { return checkMetrics(t, c, 0, `awa_nodes{verdict="online"} 1`) })
	cached := func() awa.ClusterStatus {
		status, err := c.Client().ClusterStatus(t.Context(), c.Addr(0), true)
		testaid.NoError(t, err)
		return status
	}
	expect := func(path, text string) {
		t.Helper()
		if status, body := getPage(t, c, 0, path); !strings.Contains(body, text) {
			t.Errorf("%s lacks %q: %s %s", path, text, http.StatusText(status), body)
		}
	}
	for _, path := range []string{"/", "/check", "/sd", "/metrics"} {
		getPage(t, c, 0, path) // fills the cache
	}

	own := cached().Nodes[0].Node
	own.Labels = map[string]string{"rack": "r7"}
	c.MustEdit(0, awatest.UpdateEdit(own))
	if status := cached(); status.Nodes[0].Node.Labels["rack"] != "r7" || hasCode(status, awa.OldList) {
		t.Errorf("after a new label: %+v", status)
	}
	expect("/sd", "r7")
	expect("/check?label=rack%3Dr7", "AWA OK")

	c.MustEdit(0, awatest.CreateEdit("db1"))
	if status := cached(); !hasCode(status, awa.OldList) {
		t.Errorf("after a new node: %+v", status)
	}
	expect("/", "last check of n0 is older than change")
	expect("/metrics", "OLD_LIST")
	expect("/check", "db1")
	live := liveStatus(t, c, 0)
	hasNode := slices.ContainsFunc(live.Nodes, func(n awa.NodeStatus) bool { return n.Node.Name == "db1" })
	if !hasNode || hasCode(live, awa.OldList) {
		t.Errorf("a live status: %+v", live)
	}
}
