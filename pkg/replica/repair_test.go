//go:build system

package replica_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"are-we-alive/pkg/awatest"
)

// What Raft needs is damaged beside a list that is whole. consensus.TestRepair has all kinds of damage.
func TestRepair(t *testing.T) {
	t.Parallel()
	raftOf := func(c *awatest.Cluster, i int) string { return filepath.Join(c.Dir(i), "raft") }
	spoil := func(t *testing.T, folder string) {
		files, err := filepath.Glob(filepath.Join(folder, "snapshots", "*", "state.bin"))
		if err != nil || len(files) == 0 {
			t.Fatalf("there are the snapshots %v (%v)", files, err)
		}
		for _, file := range files {
			b, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			b[len(b)/2] ^= 4
			if err := os.WriteFile(file, b, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	t.Run("of the only voter", func(t *testing.T) {
		c := awatest.New(t, 2)
		create(c, 0, "before")
		c.WaitSame()
		c.Stop(0)
		spoil(t, raftOf(c, 0))
		c.Start(0)
		create(c, 1, "after")
		if !c.Logged(0, "level=ERROR", "rebuilding it", raftOf(c, 0)) {
			t.Error("it is not logged")
		}
	})
	t.Run("of one of three", func(t *testing.T) {
		c := awatest.New(t, 3, awatest.KeepVoters())
		create(c, 0, "before")
		c.WaitSame()
		spoiled := (c.Leader() + 1) % 3
		c.Kill(spoiled)
		create(c, c.Leader(), "meanwhile")
		c.Stop(c.Running()...) // or it would still be stopping
		spoil(t, raftOf(c, spoiled))
		c.Start(0, 1, 2)
		create(c, spoiled, "after")
		c.WaitVoters(3)
		if !c.Logged(spoiled, "level=ERROR", "the leader resends it", raftOf(c, spoiled)) {
			t.Error("it is not logged")
		}
		// It votes: with another one it is the majority.
		c.Wait("its log is level", func() error {
			self, err := c.Ping(spoiled)
			if err == nil && self.LogIndex == 0 {
				err = errors.New("it has no log")
			}
			return err
		})
		c.Kill((spoiled + 1) % 3)
		create(c, spoiled, "with-its-vote")
	})
}
