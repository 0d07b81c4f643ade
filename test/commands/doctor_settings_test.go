package commands

import (
	"net"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// TestDoctor_settings changes the file of a running agent, and follows doctor's advice.
func TestDoctor_settings(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	p := rig.NewServer(t, "web1", map[string]any{"first": true, "checks": map[string]string{"up": "true"}})
	awaitDoctor := func(patterns ...string) {
		t.Helper()
		rig.AwaitText(t, func() string { return strings.Join(strings.Fields(p.Read("awa-agent doctor")), " ") }, patterns...)
	}
	p.StartFromFile()
	awaitDoctor("!needs a", "exit 0")

	p.Settings["web"] = "127.0.0.1:0"
	p.Settings["log_level"] = "debug"
	p.Settings["checks"] = map[string]string{"up": "true hunter2"}
	p.Configure()
	const restart = `needs a restart to apply log_level and web from \S+ Restart it`
	awaitDoctor(restart, `needs a reload to apply checks from \S+ Reload the file`, "!hunter2", "exit 0")
	p.Reload()
	awaitDoctor(restart, "!needs a reload")
	p.MustTerminate()
	p.StartFromFile()
	awaitDoctor("!needs a", "exit 0")

	p.Settings["checks"] = map[string]string{"new": "true"}
	p.Configure()
	awaitDoctor("does not know the check new", "!needs a reload") // one cause is reported once

	p.Settings["data_dir"] = filepath.Join(p.Dir, "moved")
	p.Configure()
	awaitDoctor(`doesn't use \S+/moved, the data_dir`, "move its files")

	p.Settings["data_dir"] = p.Data()
	_, p.Settings["my_port"], _ = net.SplitHostPort(testaid.FreeAddr(t))
	p.Configure()
	awaitDoctor("It has not applied my_port. Restart it")
}
