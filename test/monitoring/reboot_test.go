//go:build system

package monitoring

import (
	"os"
	"path/filepath"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
)

// TestReboot_isQuietAndAwaited reboots the only voter of a pair, and then adds a third server.
func TestReboot_isQuietAndAwaited(t *testing.T) {
	t.Parallel()
	const ready = "check_awa --wait 25s --ready"
	jobs := filepath.Join(t.TempDir(), "jobs")
	c := rig.NewCluster(t, 2)
	voter, other := c.Agents[0], c.Agents[1]
	voter.MustTerminate()
	voter.Env = append(voter.Env, "AWA_JOBS_FILE="+jobs)
	voter.Start()
	voter.WantOutput(ready, "Ready for the next server", "exit 0$")

	rig.Write(t, jobs, "1 awa-agent.service stop running\n2 reboot.target start waiting\n")
	voter.MustTerminate()
	other.AwaitOutput("check_awa", say.Rebooting.Headline("a1"), "exit 2$")
	path := os.Getenv(program.EnvBin) + ":" + os.Getenv("PATH")
	rig.WantText(t, runCheckmk(t, path, "-H "+other.Addr()), "^0 .* AWA OK - "+say.Rebooting.Headline("a1"))
	other.WantOutput("check_awa --wait 1s --ready --node a1", say.Rebooting.Headline("a1"), "exit 2$")
	other.WantOutput("check_awa --wait 1s --ready", "bring a1 back", "exit 1$")
	voter.Start()
	voter.WantOutput(ready, "exit 0$")

	c.Add("a3").WantOutput(ready, "exit 0$")
	voter.WantOutput("check_awa -o json", `"voters":\s*\[(\s*"\w+",?){3}`)
}
