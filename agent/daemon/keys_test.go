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
	edits, sweeps atomic.Int64
	stop          func()
}

func startTraffic(t *testing.T, c *awatest.Cluster) *traffic {
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	s := &traffic{stop: sync.OnceFunc(func() { cancel(); all.Wait() })}
	t.Cleanup(s.stop)
	for i := range c.Len() {
		all.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				if err := s.edit(c, i, fmt.Sprintf("x%d-%d", i, n)); err != nil {
					t.Errorf("edit at agent %d: %v", i, err)
					return
				}
				<-time.After(testaid.Stretch(10 * time.Millisecond))
			}
		})
		all.Go(func() {
			for ctx.Err() == nil {
				if err := s.sweep(c, i); err != nil {
					t.Errorf("status of agent %d: %v", i, err)
					return
				}
				<-time.After(testaid.Stretch(10 * time.Millisecond))
			}
		})
	}
	return s
}

func (s *traffic) edit(c *awatest.Cluster, i int, name string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	_, n, err := c.Edit(ctx, i, awatest.CreateEdit(name))
	if err == nil {
		_, _, err = c.Edit(ctx, i, awatest.DeleteEdit(n.ID))
	}
	s.edits.Add(2)
	return err
}

func (s *traffic) sweep(c *awatest.Cluster, i int) error {
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	st, err := c.Client().ClusterStatus(ctx, c.Addr(i), false)
	if err != nil {
		return err
	}
	for _, n := range st.Nodes {
		if n.Node.UID != "" && n.Verdict != awa.Online {
			return fmt.Errorf("node %s is %s: %s: %s", n.Node.Name, n.Verdict, n.Stage, n.Error)
		}
	}
	s.sweeps.Add(1)
	return nil
}

// awaitMore waits for 30 more edits and 30 more sweeps.
func (s *traffic) awaitMore(c *awatest.Cluster) {
	edits, sweeps := s.edits.Load(), s.sweeps.Load()
	c.Wait("more is asked", func() error {
		if e, w := s.edits.Load()-edits, s.sweeps.Load()-sweeps; e < 30 || w < 30 {
			return fmt.Errorf("%d edits and %d sweeps", e, w)
		}
		return nil
	})
}

func TestDaemon_Reload_rotation(t *testing.T) {
	t.Parallel()
	old, key := trust.NewKey(), trust.NewKey()
	c := awatest.New(t, 3, awatest.WithKey(old))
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
			t.Errorf("agent %d let somebody not in", i)
		}
		if !c.Logged(i, "read the key file again", "keys_before=\""+key.ID()+" "+old.ID()+"\"", "keys="+key.ID()) {
			t.Errorf("agent %d does not tell of its keys", i)
		}
	}
	if closed == 0 { // a stream needs to be closed at only one end
		t.Errorf("%d agents closed Raft streams of the removed key", closed)
	}
	if voters := c.Voters(); len(voters) != 3 {
		t.Errorf("the voters are %v", voters)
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
			t.Errorf("%q: the error is %v, the log %s", text, err, log.String())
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
				t.Errorf("%v, %+v", err, st)
			}
			if c.Logged(0, "level=WARN", "INSECURE") != insecure {
				t.Errorf("insecure: %t; the log tells otherwise", insecure)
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
			return fmt.Errorf("it says %+v", st.Health)
		}
		return nil
	})
	c.Stop(2)
	file = ""
	c.Start(2)
}
