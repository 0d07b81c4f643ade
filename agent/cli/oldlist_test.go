package cli

import (
	"log/slog"
	"strings"
	"testing"

	"are-we-alive/pkg/api/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// ailing is an agent with some health codes, whose list doesn't grow.
type ailing struct {
	*growing
	health []awa.HealthCode
}

func (a ailing) Self() awa.Self {
	return awa.Self{Cluster: "c", History: awa.History{Epoch: 1, ID: "ab"}, State: uint64(len(a.changes)), Health: a.health}
}

func TestReads_warnOfOldList(t *testing.T) {
	list := &growing{}
	list.grow(3)
	for warnings, agent := range []ailing{{growing: list}, {growing: list, health: []awa.HealthCode{awa.OldList}}} {
		addr := testaid.Serve(t, server.NewServer(server.Config{Agent: agent, Log: slog.New(slog.DiscardHandler)}))
		for _, command := range []string{"node list", "changes", "backup -"} {
			args := append(strings.Fields(command), "--agent", addr, "--key-file", "")
			code, out, errs := runCommand(t, t.TempDir(), args...)
			if code != 0 || out == "" || strings.Count(errs, "OLD_LIST") != warnings {
				t.Errorf("%s: exit code %d, want %d warnings in %q", command, code, warnings, errs)
			}
		}
	}
}
