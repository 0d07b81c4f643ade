package daemon_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/testaid"
)

// traffic sends edits and status requests without end, and fails the test if one fails. It pauses between requests, so
// that the agents in this process have time for TLS handshakes.
type traffic struct {
	t      *testing.T
	rounds []*atomic.Int64 // how many each caller has completed
	stop   func()
}

func startTraffic(t *testing.T, c *awatest.Cluster) *traffic {
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	s := &traffic{t: t, stop: sync.OnceFunc(func() { cancel(); all.Wait() })}
	t.Cleanup(s.stop)
	for i := range c.Len() {
		for _, call := range []func(context.Context, *awatest.Cluster, int) error{addAndRemove, requireAgentsOnline} {
			rounds := new(atomic.Int64)
			s.rounds = append(s.rounds, rounds)
			all.Go(func() {
				for ctx.Err() == nil {
					if err := call(context.WithoutCancel(ctx), c, i); err != nil {
						t.Errorf("agent %d: %v", i, err)
						return
					}
					rounds.Add(1)
					<-time.After(testaid.Stretch(10 * time.Millisecond))
				}
			})
		}
	}
	return s
}

func addAndRemove(ctx context.Context, c *awatest.Cluster, i int) error {
	name := fmt.Sprint("x", i)
	_, n, err := c.Edit(ctx, i, awatest.CreateEdit(name))
	if err != nil {
		return fmt.Errorf("Edit(create %s) = %w, want no error", name, err)
	}
	if _, _, err := c.Edit(ctx, i, awatest.DeleteEdit(n.ID)); err != nil {
		return fmt.Errorf("Edit(delete %s) = %w, want no error", name, err)
	}
	return nil
}

func requireAgentsOnline(ctx context.Context, c *awatest.Cluster, i int) error {
	st, err := c.Client().ClusterStatus(ctx, c.Addr(i), false)
	if err != nil {
		return fmt.Errorf("ClusterStatus() = %w, want no error", err)
	}
	for _, n := range st.Nodes {
		if n.Node.UID != "" && n.Verdict != awa.Online {
			return fmt.Errorf("ClusterStatus() has %s %s (%s: %s), want online", n.Node.Name, n.Verdict, n.Stage, n.Error)
		}
	}
	return nil
}

// awaitMore waits until each caller has completed more rounds, so that no request spans two steps of a rotation. It
// ends the test if a request has failed.
func (s *traffic) awaitMore(c *awatest.Cluster) {
	const more = 5
	var want []int64
	for _, rounds := range s.rounds {
		want = append(want, rounds.Load()+more)
	}
	c.Wait("the traffic continues", func() error {
		if s.t.Failed() {
			s.t.FailNow()
		}
		for i, rounds := range s.rounds {
			if got := rounds.Load(); got < want[i] {
				return fmt.Errorf("caller %d has completed %d rounds, want %d", i, got, want[i])
			}
		}
		return nil
	})
}

// tolerateStalls keeps a starved process from deposing its leader or missing a ping, which fails requests without any
// rotation. No agent fails in the test, so it never waits for these timeouts.
func tolerateStalls(_ int, cfg *daemon.Config) {
	cfg.PingTimeout = 10 * time.Second
	cfg.Timing.Heartbeat = 10 * time.Second
	cfg.Timing.EditTimeout = time.Minute
	cfg.Timing.Replace = time.Hour
}

func TestDaemon_Reload_rotation(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	old, key := trust.NewKey(), trust.NewKey()
	c := awatest.New(t, 3, awatest.WithKey(old), awatest.Configure(tolerateStalls))
	s := startTraffic(t, c)
	s.awaitMore(c)
	for _, step := range [][]trust.Key{{old, key}, {key, old}, {key}} {
		c.SetKeys(step...)
		s.awaitMore(c)
	}
	s.stop()
	closed := 0
	for i := range c.Len() {
		if !c.Logged(i, "keys="+key.ID()+" ", "raft_streams_closed=0") {
			closed++
		}
		if c.Logged(i, "refused a client") {
			t.Errorf("the log of agent %d has \"refused a client\", want no refusal", i)
		}
		if !c.Logged(i, "read the key file again", "keys_before=\""+key.ID()+" "+old.ID()+"\"", "keys="+key.ID()) {
			t.Errorf("Reload() of agent %d logged no change of keys, want one from %s %s to %[2]s", i, key.ID(), old.ID())
		}
	}
	if closed == 0 { // a stream needs to be closed at only one end
		t.Error("Reload() without the old key closed no Raft stream on any agent, want at least one")
	}
	if voters := c.Voters(); len(voters) != 3 {
		t.Errorf("Voters() = %v, want all 3 agents", voters)
	}
}

func TestDaemon_Reload_bad(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	key := trust.NewKey()
	file := writeKeyFile(t, key, 0o600)
	d, err := daemon.Open(daemon.Config{
		Name: "n1", Host: "127.0.0.1", Listen: "127.0.0.1:0", DataDir: t.TempDir(), First: true, KeyFile: file,
		Log: slog.New(slog.NewTextHandler(&log, nil)),
	})
	testaid.NoError(t, err)
	defer d.Close()
	for _, text := range []string{"garbage\n", "", key.Check().FileText()} {
		log.Reset()
		testaid.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		err := d.Reload()
		if err == nil || !strings.Contains(err.Error(), file) || !strings.Contains(log.String(), "keeping the old "+
			"keys\" keys="+key.ID()) {
			t.Errorf("Reload() of %q = %v and logged %q, want an error that names %s, and a line that keeps key %s",
				text, err, log.String(), file, key.ID())
		}
	}
}

func TestDaemon_insecure(t *testing.T) {
	t.Parallel()
	for name, insecure := range map[string]bool{"insecure": true, "a trial on loopback": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := awatest.New(t, 1, awatest.Configure(func(_ int, cfg *daemon.Config) { cfg.Insecure = insecure }))
			ctx, cancel := context.WithTimeout(t.Context(), awatest.Patience)
			defer cancel()
			st, err := c.Client().ClusterStatus(ctx, c.Addr(0), true)
			if err != nil || st.Insecure != insecure {
				t.Errorf("ClusterStatus() has Insecure %t and the error %v, want %t and none", st.Insecure, err, insecure)
			}
			if c.Logged(0, "level=WARN", "INSECURE") != insecure {
				t.Errorf("Logged(a warning with INSECURE) = %t, want %t", !insecure, insecure)
			}
		})
	}
}

// An agent whose key differs from all others advises using their key, rather than running recover.
func TestNoMajority_otherKey(t *testing.T) {
	t.Parallel()
	key := trust.NewKey()
	file := "" // agent 2's key file; "" means the cluster's
	ownFile := func(i int, cfg *daemon.Config) {
		if i == 2 && file != "" {
			cfg.KeyFile = file
		}
	}
	c := awatest.New(t, 3, awatest.WithKey(trust.NewKey()), awatest.KeepVoters(), awatest.Configure(ownFile))
	c.WaitSame()
	c.Stop(2)
	file = writeKeyFile(t, key, 0o600)
	testaid.NoError(t, c.TryStart(2))
	ring, err := trust.NewClient([]trust.Key{key}, awa.RoleMember)
	testaid.NoError(t, err)
	client := api.NewClient(api.ClientConfig{Secure: ring.Secure})
	defer client.Close()
	c.Wait("it says that the others have another key", func() error {
		st, err := client.ClusterStatus(t.Context(), c.Addr(2), false)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(st.Health, func(h awa.Condition) bool {
			return h.Code == awa.NoMajority && strings.Contains(h.Text, "have a different key: n0, n1. Give all servers ")
		}) {
			return fmt.Errorf("ClusterStatus() has the health %+v, want %s with the different key of n0 and n1",
				st.Health, awa.NoMajority)
		}
		return nil
	})
	c.Stop(2)
	file = ""
	c.Start(2)
}
