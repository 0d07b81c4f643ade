//go:build system

package test

import (
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/test/program"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// newKey makes a key with awa-agent and returns the line of it.
func newKey(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "key")
	if r := program.Run(t, "awa-agent", "key", "new", file); r.Code != 0 {
		t.Fatal(r)
	}
	return lastLine(t, file)
}

func lastLine(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	testaid.NoError(t, err)
	lines := strings.Split(strings.TrimSpace(string(b)), "\n")
	return lines[len(lines)-1]
}

// rewrite puts keys into a key file as an administrator's editor would.
func rewrite(t *testing.T, file string, keys ...string) {
	t.Helper()
	next := file + ".next"
	write(t, next, strings.Join(keys, "\n")+"\n")
	testaid.NoError(t, os.Rename(next, file))
}
