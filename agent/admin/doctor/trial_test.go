package doctor

import (
	"slices"
	"testing"
	"time"

	"are-we-alive/agent/checks"
	"are-we-alive/test/support/testaid"
)

// systemd-run runs as root, so it must never take a check's arguments for its own.
func TestUnitCheck_wildcards(t *testing.T) {
	c, err := checks.Entry{Command: "ls /srv/*"}.Check("files")
	testaid.NoError(t, err)
	wrapped, err := unitCheck(c, User{Name: "nobody", UID: 65534}, nil, time.Second)
	testaid.NoError(t, err)
	got := wrapped.Args
	want := []string{"--", "/bin/sh", "-c", `exec "$$0" /srv/*`}
	if !slices.Contains(got, "--uid=nobody") || !slices.Equal(got[len(got)-5:len(got)-1], want) {
		t.Errorf("the arguments are %q, want the user, and %q before the program", got, want)
	}
}
