package main

import (
	"context"
	"strings"
	"testing"
	"time"
)

// A busy server reads its configuration after all other checks have ended. The result must not be lost.
func TestDoctor_late(t *testing.T) {
	for watch, want := range map[string]string{"1ms": "watch: use 100ms to 1h", "5s": "has no errors"} {
		path := write(t, t.TempDir(), "cluster_info.json", `{"watch": "`+watch+`", "my_host": "127.0.0.1"}`, 0o600)
		over, cancel := context.WithCancel(t.Context())
		cancel()
		var late <-chan configured
		for late == nil {
			_, late = agentConfig(over, path, nil)
		}
		found := lateFinding(late, path, true, time.Now().Add(time.Minute))
		if len(found) != 1 || !strings.Contains(found[0].Text, want) {
			t.Errorf("found %+v, want %q", found, want)
		}
	}
}
