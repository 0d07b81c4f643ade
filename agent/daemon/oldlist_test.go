package daemon_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/testaid"
)

func hasCode(st awa.ClusterStatus, code awa.HealthCode) bool {
	return slices.ContainsFunc(st.Health, func(c awa.Condition) bool { return c.Code == code })
}

// An agent that hears of changes but can't fetch them reports OLD_LIST in every output.
func TestOldList(t *testing.T) {
	testaid.Slow(t)
	var ahead atomic.Pointer[awa.Self] // the ping answer of a fake agent that never sends its changes
	ahead.Store(&awa.Self{Name: "x", UID: "x"})
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/ping" {
			http.Error(w, "{}", http.StatusInternalServerError)
			return
		}
		self := *ahead.Load()
		self.TimeMS = time.Now().UnixMilli()
		json.NewEncoder(w).Encode(map[string]any{"status": self})
	}))
	defer node.Close()
	program := filepath.Join(t.TempDir(), "program")
	testaid.NoError(t, testaid.WriteProgram(program, []byte("#!/bin/sh\ncat >>"+program+".got\n"), 0o755))
	c := awatest.New(t, 2, withWeb(func(cfg *daemon.Config) {
		cfg.OnEvent = program
		dial := cfg.Dial
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr == node.Listener.Addr().String() {
				return new(net.Dialer).DialContext(ctx, network, addr)
			}
			return dial(ctx, network, addr)
		}
	}))
	_, port, _ := net.SplitHostPort(node.Listener.Addr().String())
	id, _ := c.MustEdit(0, awa.Edit{Action: awa.Create,
		Data: fmt.Appendf(nil, `{"name":"x","host":"127.0.0.1","port":%q}`, port)})
	self, err := c.Ping(0)
	testaid.NoError(t, err)
	const old = "the node list of n0 is 2 changes old, and x has a newer list"
	awaitAnswer := func(path, want string) {
		t.Helper()
		c.Wait(path, func() error {
			if _, body := getPage(t, c, 0, path); !strings.HasPrefix(body, want) {
				return errors.New(body)
			}
			return nil
		})
	}
	awaitAnswer("/check", "AWA OK - ")
	ahead.Store(&awa.Self{Name: "x", UID: "x", Cluster: self.Cluster, History: self.History, State: id + 2})
	awaitAnswer("/check", "AWA WARNING - "+old+" (3 nodes online)")
	awaitAnswer("/check?node=n1", "AWA WARNING - "+old+" (n1 online, ")
	awaitPage(t, c, 0, "/", "<h1>Node list of n0 is old</h1>", old)
	awaitPage(t, c, 0, "/metrics", `code="OLD_LIST"`)
	if !strings.Contains(c.Summary(0), "; OLD_LIST: the node list of n0 is 2 changes old") {
		t.Errorf("it says to systemd: %s", c.Summary(0))
	}
	c.Wait("the program is told", func() error {
		b, err := os.ReadFile(program + ".got")
		if err == nil && !strings.Contains(string(b), `"code":"OLD_LIST"`) {
			err = fmt.Errorf("%s", b)
		}
		return err
	})
	other := self.History
	other.Epoch++
	ahead.Store(&awa.Self{Name: "x", UID: "x", Cluster: self.Cluster, History: other, State: id + 2})
	c.Wait("another history makes no list old", func() error {
		if st := liveStatus(t, c, 0); hasCode(st, awa.OldList) {
			return fmt.Errorf("%+v", st.Health)
		}
		return nil
	})
}

// Edits that are still being replicated don't cause OLD_LIST.
func TestOldList_edits(t *testing.T) {
	testaid.Slow(t)
	c := awatest.New(t, 3)
	ctx, stop := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			c.Edit(ctx, i%3, awatest.CreateEdit(fmt.Sprint("db", i)))
		}
	})
	for i := range 60 {
		if st := liveStatus(t, c, i%3); hasCode(st, awa.OldList) {
			t.Errorf("agent %d: %+v", i%3, st.Health)
		}
	}
	stop()
	writer.Wait()
}
