//go:build system

package upgrade

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// An agent that is upgraded on a full disk answers from its whole list, and takes edits when there is room again.
func TestData_fullDisk(t *testing.T) {
	t.Parallel()
	everyCommit(t, func(t *testing.T, commit string) {
		const diskSize = 4 << 20
		c := newCluster(t, commit, "", 1)
		a, today := c.agents[0], program.Path("awa-agent")
		mountTmpfs(t, a.Data(), diskSize)
		c.start(1)
		c.fill(a)
		for i := range 40 { // so that the conversion needs more than the file's free pages
			c.run(c.agent, a, "node", "set", "x4", "--label", fmt.Sprintf("note=%0200d", i))
		}
		want := c.read(c.agent, a)
		c.stop(a)
		filler := filepath.Join(a.Data(), "filler")
		if err := os.WriteFile(filler, make([]byte, diskSize), 0o600); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("filling the disk: %v, want ENOSPC", err)
		}
		a.Errors = []string{"no space left"}
		for range 2 {
			c.upgrade(a)
			wantSameList(t, "the list on a full disk", c.read(today, a), want)
		}
		if commit == "d12ac39" { // later formats may find room inside the file
			c.awaitCode(a, "DISK_FULL")
		}
		testaid.NoError(t, os.Remove(filler))
		c.awaitOK(program.Path("check_awa"), 1)
		c.run(today, a, "node", "set", "x4", "--label", "note=room")
		c.checkUpgradedData(c.read(today, a))
	})
}

// awaitCode waits until today's check_awa reports a health code at an agent.
func (c *cluster) awaitCode(a *program.Agent, code string) {
	c.t.Helper()
	testaid.Await(c.t, 20*time.Second, func() error {
		got := c.ask(program.Path("check_awa"), a)
		if !slices.ContainsFunc(got.Health, func(h struct{ Code, Agent string }) bool { return h.Code == code }) {
			return fmt.Errorf("check_awa at %s says %q, want %s", a.Name, got.Text, code)
		}
		return nil
	})
}

// mountTmpfs makes a new directory a disk of its own until the test ends.
func mountTmpfs(t *testing.T, dir string, size int) {
	t.Helper()
	testaid.NoError(t, os.MkdirAll(dir, 0o700))
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprint("mode=700,size=", size)); err != nil {
		testaid.Skip(t, "a full disk, because only root can mount one: ", err)
	}
	t.Cleanup(func() { testaid.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
}
