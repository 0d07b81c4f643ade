package cli

import (
	"log/slog"
	"strings"
	"testing"

	"are-we-alive/pkg/api/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// unhealthyAgent is an agent with some health codes, whose list doesn't grow.
type unhealthyAgent struct {
	*growingAgent
	health []awa.HealthCode
}

func (a unhealthyAgent) Self() awa.Self {
	return awa.Self{Cluster: "c", History: awa.History{Epoch: 1, ID: "ab"}, State: uint64(len(a.changes)), Health: a.health}
}

func TestReads_warnOfOldList(t *testing.T) {
	list := &growingAgent{}
	list.grow(3)
	agents := []unhealthyAgent{{growingAgent: list}, {growingAgent: list, health: []awa.HealthCode{awa.OldList}}}
	for warnings, agent := range agents {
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
