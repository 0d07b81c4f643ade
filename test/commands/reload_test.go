package commands

import (
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// TestReload_refused breaks the files of one agent, and asks both agents.
func TestReload_refused(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	key := program.NewKey(t)
	ownKey := filepath.Join(t.TempDir(), "own.key")
	rig.Write(t, ownKey, rig.FileText(t, key))
	first := rig.NewAgent(t, "a1", "--first", "--key-file", key)
	first.Start()
	second := rig.NewAgent(t, "a2", "--join", first.Addr(), "--key-file", ownKey)
	second.Errors = []string{"as it was", "as they were"}
	second.Start()
	first.Key = key
	second.Key = key
	awaitAll := func(patterns ...string) {
		t.Helper()
		first.AwaitOutput("check_awa -v", patterns...)
		second.AwaitOutput("check_awa -v", patterns...)
	}
	warning, fine := "^AWA WARNING - "+say.Plain(say.Of(awa.NotReloaded).Headline("a2")), "^AWA OK - 2 nodes"
	awaitAll(fine)

	second.SetConfig(`{"on_event": ["curl", "https://example.com/SECRET"]}`)
	second.Signal(syscall.SIGHUP)
	awaitAll(warning, `/cluster_info.json has a mistake in on_event`, "NOT_RELOADED",
		"On a2, run awa-agent doctor", "!use a setting: ", "!SECRET", "exit 1$")

	second.SetConfig(`{"heartbeat_url": "ntfy://example.com/SECRET"}`)
	second.Signal(syscall.SIGHUP)
	awaitAll(warning, `/cluster_info.json has a mistake in heartbeat_url`, "!SECRET")

	rig.Write(t, ownKey, "awa1 member SECRET\n")
	second.Signal(syscall.SIGHUP)
	badKey := regexp.QuoteMeta(ownKey) + ", line 1"
	awaitAll(warning, badKey, "heartbeat_url", "!SECRET")

	second.SetConfig("{}")
	second.Signal(syscall.SIGHUP)
	awaitAll(warning, badKey, "!heartbeat_url")

	rig.Write(t, ownKey, rig.FileText(t, key))
	second.SetConfig(`{"web_nodes": "own"}`) // the agent accepts a key that needs a restart
	second.Signal(syscall.SIGHUP)
	awaitAll(fine)

	second.SetConfig("{,}")
	second.Signal(syscall.SIGHUP)
	awaitAll(warning, "line 1, column 2")
	second.SetConfig("{}")
	second.MustTerminate()
	second.Start()
	awaitAll(fine)
}
