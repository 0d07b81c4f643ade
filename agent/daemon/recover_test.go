package daemon_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/agent/admin/recovery"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/testaid"
)

// recoverAt runs awa-agent recover in the data directory of agent i, once that agent has stopped.
func recoverAt(t *testing.T, c *awatest.Cluster, i int, force bool) (recovery.Recovered, error) {
	t.Helper()
	c.WaitEnded(i)
	ask := func(ctx context.Context, addr string) (awa.Self, error) { return c.Client().Ping(ctx, addr, true) }
	return recovery.Recover(t.Context(), c.Dir(i), ask, force)
}

// Two of three voters are lost. The third recovers the cluster and accepts edits. When the other two return, they
// adopt its list, and save the changes that only they had to a file.
func TestRecover(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := awatest.New(t, 3, awatest.KeepVoters())
	c.MustEdit(0, awatest.CreateEdit("kept"))
	c.WaitSame()
	c.Kill(2)
	c.MustEdit(0, awatest.CreateEdit("lost"))
	c.Wait("agents 0 and 1 hold it", func() error {
		if c.Nodes(0)["lost"].ID == 0 || c.Nodes(1)["lost"].ID == 0 {
			return errors.New("they don't")
		}
		return nil
	})
	before, err := c.Ping(0)
	testaid.NoError(t, err)

	// recover refuses while a majority answers, or would answer if this agent were started.
	if _, err := recoverAt(t, c, 2, false); err == nil || !strings.Contains(err.Error(),
		"2 of 3 voters answer (n0, n1)") || !strings.Contains(err.Error(), "nothing was changed") {
		t.Errorf("with a majority it ends with %v", err)
	}
	c.Kill(1)
	if _, err := recoverAt(t, c, 2, false); err == nil || !strings.Contains(err.Error(),
		"this server and the agents that answer (n0) are 2 of 3 voters, which is a majority: start the agent here; ") {
		t.Errorf("with a majority that it makes it ends with %v", err)
	}
	c.Kill(0)
	c.WaitEnded(0)
	c.Forget()
	began := time.Now()
	done, err := recoverAt(t, c, 2, false)
	if err != nil || done.History.Epoch != 2 || len(done.Answered) > 0 || len(done.Silent) != 2 {
		t.Fatalf("recover: %+v, %v", done, err)
	}
	c.Start(2)
	c.MustEdit(2, awatest.CreateEdit("after"))
	if took := time.Since(began); took > testaid.Stretch(5*time.Second) {
		t.Errorf("it takes edits after %s", took)
	}
	c.Start(0, 1)
	c.Wait("all hold the same", func() error {
		for i := range 3 {
			if self, err := c.Ping(i); err != nil || self.History != done.History || c.Nodes(i)["after"].ID == 0 {
				return fmt.Errorf("agent %d has node list %s (%v)", i, self.History, err)
			}
		}
		return nil
	})
	c.WaitVoters(3)
	for i := range 3 {
		if nodes := c.Nodes(i); nodes["kept"].ID == 0 || nodes["lost"].ID != 0 {
			t.Errorf("agent %d holds %v", i, nodes)
		}
		files, _ := filepath.Glob(filepath.Join(c.Dir(i), "set-aside-*.json"))
		if want := 1 - i/2; len(files) != want {
			t.Errorf("agent %d has set aside %v", i, files)
		}
		self, err := c.Ping(i)
		if err != nil || self.Fork == nil || self.Fork.State != before.State-1 {
			t.Errorf("agent %d says its history forked at %+v", i, self.Fork)
		}
	}
}

// Without --force, recover refuses to run if an agent that answers has a longer list.
func TestRecover_LongerListElsewhere(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := awatest.New(t, 5, awatest.KeepVoters())
	c.WaitSame()
	c.Kill(4)
	c.MustEdit(0, awatest.CreateEdit("more"))
	c.Wait("agent 3 holds it", func() error {
		if c.Nodes(3)["more"].ID == 0 {
			return errors.New("it does not")
		}
		return nil
	})
	c.Kill(0, 1, 2)
	if _, err := recoverAt(t, c, 4, false); err == nil || !strings.Contains(err.Error(), "agent n3 has change") ||
		!strings.Contains(err.Error(), "run awa-agent recover on") {
		t.Errorf("it ends with %v", err)
	}
	c.Forget()
	done, err := recoverAt(t, c, 4, true)
	if err != nil || !slices.Equal(done.Answered, []string{"n3"}) || !done.History.IsDoubtful() {
		t.Fatalf("forced: %+v, %v", done, err)
	}
	c.Start(4)
	c.Wait("agent 3 follows", func() error {
		if self, err := c.Ping(3); err != nil || self.History != done.History || c.Nodes(3)["more"].ID != 0 {
			return fmt.Errorf("it follows %s", self.History)
		}
		return nil
	})
}

// If recover runs on both sides of a partition, the two lists have the same epoch and never merge. Both sides report
// OTHER_HISTORY until one data directory is emptied.
func TestRecover_BothSides(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := awatest.New(t, 3, awatest.KeepVoters())
	c.WaitSame()
	c.Kill(0, 1, 2)
	c.Forget()
	var histories []awa.History
	for _, i := range []int{0, 1} {
		done, err := recoverAt(t, c, i, true)
		testaid.NoError(t, err)
		histories = append(histories, done.History)
	}
	if histories[0].Epoch != histories[1].Epoch {
		t.Fatalf("the histories are %v", histories)
	}
	c.Start(0, 1)
	for _, i := range []int{0, 1} {
		c.Wait("it says so", func() error {
			if st := liveStatus(t, c, i); !hasCode(st, awa.OtherHistory) {
				return fmt.Errorf("agent %d tells of %v", i, st.Health)
			}
			if self, err := c.Ping(i); err != nil || self.Leader != self.UID {
				return fmt.Errorf("agent %d has not been elected yet, %v", i, err)
			}
			return nil
		})
	}
	edit := func(i int) {
		e := awatest.CreateEdit(fmt.Sprint("side", i))
		e.Key = awa.NewUID()
		if _, _, err := c.Client().Edit(t.Context(), c.Addr(i), e, 0); err != nil {
			t.Errorf("agent %d takes no edit: %v", i, err)
		}
	}
	edit(0)
	edit(1)
	for i := range 2 {
		if self, err := c.Ping(i); err != nil || self.History != histories[i] || c.Nodes(i)[fmt.Sprint("side", 1-i)].ID != 0 {
			t.Errorf("agent %d follows %s (%v), and holds %v", i, self.History, err, c.Nodes(i))
		}
	}
	c.Kill(1)
	c.Wipe(1)
	c.Start(1)
	c.Start(2)
	c.WaitAll(3)
	c.Wait("all is well", func() error {
		if st := liveStatus(t, c, 0); hasCode(st, awa.OtherHistory) {
			return fmt.Errorf("it tells of %v", st.Health)
		}
		return nil
	})
}

func TestRecover_Refused(t *testing.T) {
	t.Parallel()
	c := awatest.New(t, 1)
	nobody := func(context.Context, string) (awa.Self, error) { return awa.Self{}, errors.New("nobody") }
	if _, err := recovery.Recover(t.Context(), c.Dir(0), nobody, true); err == nil ||
		!strings.Contains(err.Error(), "is running: stop it first") {
		t.Errorf("beside a running agent it ends with %v", err)
	}
	if _, err := recovery.Recover(t.Context(), t.TempDir(), nobody, true); err == nil ||
		!strings.Contains(err.Error(), "has no node list") {
		t.Errorf("without a list it ends with %v", err)
	}
}

// With the wrong key or no key, the other agents seem to be down. They are running, so recover must not take the
// cluster over from them.
func TestRecover_otherKey(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := awatest.New(t, 3, awatest.WithKey(trust.NewKey()), awatest.KeepVoters())
	c.WaitSame()
	c.Stop(2)
	ring, err := trust.NewClient([]trust.Key{trust.NewKey()}, awa.RoleMember)
	testaid.NoError(t, err)
	for name, cfg := range map[string]api.ClientConfig{"another key": {Secure: ring.Secure}, "no key": {}} {
		t.Run(name, func(t *testing.T) {
			client := api.NewClient(cfg)
			defer client.Close()
			ask := func(ctx context.Context, addr string) (awa.Self, error) { return client.Ping(ctx, addr, true) }
			_, err := recovery.Recover(t.Context(), c.Dir(2), ask, false)
			if err == nil || !strings.Contains(err.Error(), "n0 and n1 run, but do not answer without the right key, ") ||
				!strings.Contains(err.Error(), "nothing was changed") {
				t.Errorf("it ends with %v", err)
			}
		})
	}
}

// If this server can't tell whether the other agents are running, both recover and restore refuse to take over.
func TestRecover_beyondReach(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := awatest.New(t, 3, awatest.KeepVoters())
	c.WaitSame()
	set, err := c.Client().Sync(t.Context(), c.Addr(0), awa.Position{}, 0)
	testaid.NoError(t, err)
	c.Stop(2)
	c.WaitEnded(2)
	for name, test := range map[string]struct {
		err  awa.PingError
		want string
	}{
		"names": {awa.PingError{Stage: awa.StageResolve, Err: awa.ErrNoSuchHost},
			" can't resolve n0 and n1, so their agents may be running: fix its network, DNS or /etc/hosts, and try again"},
		"no network": {awa.PingError{Stage: awa.StageConnect, Err: syscall.ENETUNREACH},
			" has no network to n0 and n1, so their agents may be running: fix that, and try again"},
		"they hang": {awa.PingError{Stage: awa.StageReply, Err: context.DeadlineExceeded},
			"n0 and n1 accept connections but don't answer, so their agents may be running: check their logs"},
	} {
		t.Run(name, func(t *testing.T) {
			ask := func(context.Context, string) (awa.Self, error) { return awa.Self{}, &test.err }
			_, err := recovery.Recover(t.Context(), c.Dir(2), ask, false)
			if err == nil || !strings.Contains(err.Error(), test.want+"; nothing was changed (--force ") {
				t.Errorf("recover ends with %v", err)
			}
			if _, _, err := recovery.Running(t.Context(), set, ask, false); err == nil ||
				!strings.Contains(err.Error(), "; nothing was changed (--force ") {
				t.Errorf("restore ends with %v", err)
			}
			if names, _, err := recovery.Running(t.Context(), set, ask, true); err != nil || len(names) > 0 {
				t.Errorf("forced, restore finds %v, %v", names, err)
			}
		})
	}
}

func discardLog() *slog.Logger { return slog.New(slog.DiscardHandler) }

// A failed restore leaves the data directory empty, so that an agent can later join from it.
func TestRestore_fails(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	set := awa.ChangeSet{Cluster: "c", History: awa.History{Epoch: 1, ID: "5f3a0c21b7e94d10"}, State: 2,
		Changes: []awa.Change{
			{ID: 1, Action: awa.Create, Data: `{"id":1,"name":"n1","host":"h","port":"1"}`},
			{ID: 3, Action: awa.Delete, Data: `{"id":1}`}, // found only after the first snapshot was written
		}}
	if _, err := recovery.Restore(dir, set); !errors.Is(err, awa.ErrGap) || !strings.Contains(err.Error(), dir) {
		t.Errorf("it ends with %v", err)
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) > 0 {
		t.Errorf("left are %v (%v)", left, err)
	}
}
