package cli

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/list/backup"
	"are-we-alive/agent/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// changes --file prints the commands that repeat the changes which only one agent had.
func TestChanges_file(t *testing.T) {
	dir := t.TempDir()
	agent := &growingAgent{}
	agent.grow(3)
	history := awa.History{Epoch: 1, ID: "5f3a0c21b7e94d10"}
	changes := agent.changes[:2:2]
	end := time.Now().Add(2 * time.Hour).Truncate(time.Second)
	until := end.UTC().Format(time.RFC3339)
	for _, c := range []struct{ action, data string }{
		{"CREATE", `"id":3,"name":"db1","host":"10.0.0.3","port":"1","labels":{"role":"it's","a":"b"}`},
		{"UPDATE", `"id":1,"name":"n9","host":"fd00::2","port":"1","ephemeral":"72h"`},
		{"UPDATE", `"id":3,"name":"db1","host":"10.0.0.3","port":"1","labels":{"role":"db"}`},
		{"UPDATE", `"id":3,"name":"db1","host":"10.0.0.3","port":"1","labels":{"role":"db"},"maintenance":"` + until +
			`","reason":"new disk"`},
		{"DELETE", `"id":2`},
		{"CREATE", `"id":4,"name":"web4","host":"10.0.0.4","port":"1","uid":"` + awa.NewUID() + `",` +
			`"by":"agent web4"`},
	} {
		if !strings.Contains(c.data, `"by"`) {
			c.data += `,"by":"eve@x","at":"2026-11-25T18:00:00Z"`
		}
		id := uint64(len(changes)) + 1
		changes = append(changes, awa.Change{ID: id, Action: awa.Action(c.action), Data: "{" + c.data + "}"})
	}
	set := awa.ChangeSet{Cluster: "c", History: history, State: uint64(len(changes)), Changes: changes[2:]}
	file, err := backup.SetAside(t.TempDir(), set, awa.Position{State: 2}, "a test", time.Now())
	testaid.NoError(t, err)
	const want = "6 changes that only it had (of db1, n9, node 2 and 1 more)"
	if got := backup.Describe(file, nil); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	addr := testaid.Serve(t, server.NewServer(server.Config{Agent: agent, Log: slog.New(slog.DiscardHandler)}))
	code, out, errs := runCommand(t, dir, "changes", "--file", file, "--agent", addr, "--key-file", "")
	if code != 0 || errs != "" {
		t.Fatalf("exit code %d, %s", code, errs)
	}
	var commands []string
	for line := range strings.Lines(out) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			commands = append(commands, line)
		}
	}
	got := strings.Join(commands, "\n")
	for left := 2 * time.Hour; left >= time.Until(end); left -= time.Second { // the test itself takes time
		got = strings.Replace(got, "--for "+left.String(), "--for 2h0m0s", 1)
	}
	if want := `awa-agent node add db1 10.0.0.3 1 --label a=b --label 'role=it'\''s'
awa-agent node set n1 --name n9 --host fd00::2 --ephemeral 72h
awa-agent node set db1 --label role=db --label a=
awa-agent node maintain db1 --for 2h0m0s --reason 'new disk'
awa-agent node remove n2`; got != want {
		t.Errorf("got\n%s\nwant\n%s\nof\n%s", got, want, out)
	}

}
