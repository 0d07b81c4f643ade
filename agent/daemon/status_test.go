package daemon_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/testaid"
)

// liveStatus asks agent i for a live view of the cluster.
func liveStatus(t *testing.T, c *awatest.Cluster, i int) awa.ClusterStatus {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	st, err := c.Client().ClusterStatus(ctx, c.Addr(i), false)
	if err != nil {
		t.Fatalf("status of agent %d: %v", i, err)
	}
	return st
}

// nodeOf returns the entry for agent i in st.
func nodeOf(t *testing.T, c *awatest.Cluster, st awa.ClusterStatus, i int) awa.NodeStatus {
	t.Helper()
	at := slices.IndexFunc(st.Nodes, func(n awa.NodeStatus) bool { return n.Node.Name == c.Name(i) })
	if at < 0 {
		t.Fatalf("agent %d is not in the status", i)
	}
	return st.Nodes[at]
}

// A wrong clock is reported as skew, and has no other effect.
func TestTruth_clock(t *testing.T) {
	t.Parallel()
	const ahead = time.Hour
	c := awatest.New(t, 3, awatest.Configure(func(i int, cfg *daemon.Config) {
		if i == 1 {
			cfg.Clock = func() time.Time { return time.Now().Add(ahead) }
		}
	}))
	for i, want := range map[int]time.Duration{0: ahead, 1: 0, 2: ahead} {
		st := liveStatus(t, c, i)
		for j := range 3 {
			want := want
			if i == 1 && j != 1 {
				want = -ahead
			} else if j != 1 {
				want = 0
			}
			if n := nodeOf(t, c, st, j); n.Verdict != awa.Online || n.Behind != 0 || n.SkewError == 0 ||
				(n.Skew-want).Abs() > n.SkewError+time.Millisecond {
				t.Errorf("agent %d of agent %d: %s, behind %d, skew %s ± %s, want %s", i, j, n.Verdict, n.Behind, n.Skew,
					n.SkewError, want)
			}
		}
		for _, cached := range []bool{true, false} {
			st, err := c.Client().ClusterStatus(t.Context(), c.Addr(i), cached)
			if ago := time.Since(st.SweptAt); err != nil || ago < -2*ahead || ago > time.Minute {
				t.Errorf("cached %v: %v, swept %s ago", cached, err, ago)
			}
		}
	}
	c.MustEdit(1, awatest.CreateEdit("x"))
}

// An expired maintenance stays expired, even if the agent's or the client's clock is behind.
func TestTruth_maintenanceOver(t *testing.T) {
	t.Parallel()
	now := time.Now()
	behind := func() time.Time { return now.Add(-365 * 24 * time.Hour).Add(time.Since(now)) }
	c := awatest.New(t, 3, awatest.Configure(func(i int, cfg *daemon.Config) {
		if i == 0 {
			cfg.Clock = behind
		}
	}))
	for name, ends := range map[string]time.Time{"over": now.Add(-time.Hour), "lasts": now.Add(time.Hour)} {
		c.MustEdit(1, awa.Edit{Action: awa.Create, Data: fmt.Appendf(nil,
			`{"name":%q,"host":"127.0.0.1","port":1,"maintenance":%q}`, name, ends.UTC().Format(time.RFC3339))})
	}
	for i := range 2 {
		for _, names := range [][]string{nil, {"over", "lasts"}} {
			st, err := c.Client().ClusterStatus(t.Context(), c.Addr(i), false, names...)
			testaid.NoError(t, err)
			for _, n := range st.Nodes {
				if n.Node.InMaintenance(behind()) != (n.Node.Name == "lasts") {
					t.Errorf("agent %d, asked for %q: %s is under maintenance until %q", i, names, n.Node.Name,
						n.Node.Maintenance)
				}
			}
		}
	}
}

// The time of a node's last status change survives a restart of the observing agent.
func TestTruth_since(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := awatest.New(t, 3)
	c.Kill(2)
	c.Wait("agent 0 has seen it in the background", func() error {
		if !c.Logged(0, "node is offline", "node=n2") {
			return errors.New("not yet")
		}
		return nil
	})
	before := nodeOf(t, c, liveStatus(t, c, 0), 2)
	c.Stop(0)
	c.Start(0)
	c.Wait("it serves", func() error { _, err := c.Ping(0); return err })
	after := nodeOf(t, c, liveStatus(t, c, 0), 2)
	if before.Verdict != awa.Offline || after.Verdict != awa.Offline || !after.Since.Equal(before.Since) ||
		before.Since.IsZero() {
		t.Errorf("before the restart: %s since %s\nafter it: %s since %s", before.Verdict, before.Since, after.Verdict,
			after.Since)
	}
	c.Start(2)
	c.Wait("it is online", func() error {
		if n := nodeOf(t, c, liveStatus(t, c, 0), 2); n.Verdict != awa.Online || !n.Since.After(before.Since) {
			return fmt.Errorf("%s since %s", n.Verdict, n.Since)
		}
		return nil
	})
}

// An agent without a vote also notices that the only voter is dead. It must, because it then sends the notifications.
func TestTruth_noLeader_follower(t *testing.T) {
	t.Parallel()
	c := awatest.New(t, 2)
	c.Wait("agent 1 knows the leader", func() error {
		if st := liveStatus(t, c, 1); st.Leader != c.Name(0) {
			return fmt.Errorf("the leader is %q", st.Leader)
		}
		return nil
	})
	c.Kill(0)
	c.Wait("no leader is named", func() error {
		if st := liveStatus(t, c, 1); st.Leader != "" {
			return fmt.Errorf("the leader is %q", st.Leader)
		}
		return nil
	})
	awaitHealth(t, c, 1, awa.NoMajority, c.Name(0))
	c.Start(0)
}

// A removed node disappears from the cached status. A renamed node is found under its new name, and not under its old
// one.
func TestTruth_edited(t *testing.T) {
	t.Parallel()
	c := awatest.New(t, 1, awatest.Configure(func(_ int, cfg *daemon.Config) { cfg.Watch = time.Hour }))
	_, gone := c.MustEdit(0, awatest.CreateEdit("gone"))
	_, renamed := c.MustEdit(0, awatest.CreateEdit("before"))
	c.Stop(0)
	c.Start(0) // it sweeps at once, and not again
	checkNames := func(cached bool, of []string, want ...string) error {
		st, err := c.Client().ClusterStatus(t.Context(), c.Addr(0), cached, of...)
		var names []string
		for _, n := range st.Nodes {
			names = append(names, n.Node.Name)
		}
		if err != nil || !slices.Equal(names, want) {
			return fmt.Errorf("asked for %q it shows %q (%v)", of, names, err)
		}
		return nil
	}
	c.Wait("the first sweep is over", func() error { return checkNames(true, nil, "n0", "gone", "before") })
	c.MustEdit(0, awatest.DeleteEdit(gone.ID))
	if err := checkNames(true, nil, "n0", "before"); err != nil {
		t.Error(err)
	}
	renamed.Name = "after"
	c.MustEdit(0, awatest.UpdateEdit(renamed))
	if err := errors.Join(checkNames(false, []string{"before"}), checkNames(false, []string{"after"}, "after")); err != nil {
		t.Error(err)
	}
}

// A status has all health codes, the worst first.
func TestTruth_gravestFirst(t *testing.T) {
	t.Parallel()
	const many = 70 // released agents send at most 64
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host, _, _ := net.SplitHostPort(r.Host)
		name := "x" + host[strings.LastIndexByte(host, '.')+1:]
		self := awa.Self{Name: name, UID: name, TimeMS: time.Now().UnixMilli(), Health: []awa.HealthCode{awa.NotReached}}
		if name == fmt.Sprint("x", many) {
			self.Health = []awa.HealthCode{awa.DiskFull}
		}
		json.NewEncoder(w).Encode(map[string]any{"status": self})
	}))
	defer node.Close()
	_, port, _ := net.SplitHostPort(node.Listener.Addr().String())
	c := awatest.New(t, 1, awatest.Configure(func(_ int, cfg *daemon.Config) {
		dial := cfg.Dial
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if strings.HasPrefix(addr, "127.0.9.") {
				return new(net.Dialer).DialContext(ctx, network, node.Listener.Addr().String())
			}
			return dial(ctx, network, addr)
		}
	}))
	c.WaitSame()
	for i := 1; i <= many; i++ {
		c.MustEdit(0, awa.Edit{Action: awa.Create,
			Data: fmt.Appendf(nil, `{"name":"x%d","host":"127.0.9.%[1]d","port":%q}`, i, port)})
	}
	st := liveStatus(t, c, 0)
	agents := map[awa.HealthCode]int{}
	for _, c := range st.Health {
		agents[c.Code]++
	}
	if agents[awa.DiskFull] != 1 || agents[awa.NotReached] != many-1 || st.Health[0].Code != awa.DiskFull {
		t.Errorf("the status has the codes %v, and the first is %+v", agents, st.Health[0])
	}
}

// Asking about one silent node is as fast as asking about all nodes.
func TestTruth_oneInTime(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := awatest.New(t, 4, awatest.Configure(func(_ int, cfg *daemon.Config) { cfg.PingTimeout = time.Second }))
	c.WaitSame()
	c.Wait("a look in the background", func() error {
		st, err := c.Client().ClusterStatus(t.Context(), c.Addr(0), true)
		if err == nil && len(st.Nodes) < 4 {
			err = fmt.Errorf("%d nodes", len(st.Nodes))
		}
		return err
	})
	c.CutSilently(3)
	defer c.Heal()
	for _, names := range [][]string{nil, {c.Name(3)}} {
		// On a busy machine any one answer can be late, or lack the second opinions.
		c.Wait(fmt.Sprintf("the verdict on %q comes in time", names), func() error {
			ctx, cancel := context.WithTimeout(t.Context(), 1800*time.Millisecond) // as check_awa -t 2
			defer cancel()
			st, err := c.Client().ClusterStatus(ctx, c.Addr(0), false, names...)
			if err == nil && nodeOf(t, c, st, 3).Verdict != awa.Offline {
				err = fmt.Errorf("%+v", nodeOf(t, c, st, 3))
			}
			return err
		})
	}
}
