package test

import (
	"net"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// TestDoctor_settings changes the file of a running agent, and follows doctor's advice.
func TestDoctor_settings(t *testing.T) {
	t.Parallel()
	p := newServer(t, "web1", map[string]any{"first": true, "checks": map[string]string{"up": "true"}})
	awaitDoctor := func(patterns ...string) {
		t.Helper()
		awaitText(t, func() string { return strings.Join(strings.Fields(p.read("awa-agent doctor")), " ") }, patterns...)
	}
	p.startFromFile()
	awaitDoctor("!needs a", "exit 0")

	p.settings["web"] = "127.0.0.1:0"
	p.settings["log_level"] = "debug"
	p.settings["checks"] = map[string]string{"up": "true hunter2"}
	p.configure()
	const restart = `needs a restart to apply log_level and web from \S+ Restart it`
	awaitDoctor(restart, `needs a reload to apply checks from \S+ Reload the file`, "!hunter2", "exit 0")
	p.reload()
	awaitDoctor(restart, "!needs a reload")
	p.mustTerminate()
	p.startFromFile()
	awaitDoctor("!needs a", "exit 0")

	p.settings["checks"] = map[string]string{"new": "true"}
	p.configure()
	awaitDoctor("does not know the check new", "!needs a reload") // one cause is reported once

	p.settings["data_dir"] = filepath.Join(p.Dir, "moved")
	p.configure()
	awaitDoctor(`doesn't use \S+/moved, the data_dir`, "move its files")

	p.settings["data_dir"] = p.Data()
	_, p.settings["my_port"], _ = net.SplitHostPort(testaid.FreeAddr(t))
	p.configure()
	awaitDoctor("It has not applied my_port. Restart it")
}
