//go:build system

package faults

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"testing"

	"are-we-alive/test/support/testaid"
)

// fill writes a file until its disk is full.
func fill(t *testing.T, path string) {
	t.Helper()
	f, err := os.Create(path)
	testaid.NoError(t, err)
	defer f.Close()
	for block := make([]byte, 4<<10); err == nil; {
		_, err = f.Write(block)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
}

// onTmpfs mounts a tmpfs of size bytes on the agent's data directory.
func (a *agent) onTmpfs(size int) {
	t := a.c.t
	t.Helper()
	options := fmt.Sprintf("size=%d,mode=0700", size)
	testaid.NoError(t, errors.Join(os.Mkdir(a.data(), 0o700), syscall.Mount("tmpfs", a.data(), "tmpfs", 0, options)))
	t.Cleanup(func() {
		a.kill()
		if err := syscall.Unmount(a.data(), 0); err != nil {
			t.Error(err)
		}
	})
}
