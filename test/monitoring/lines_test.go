//go:build system

package monitoring

import (
	"testing"

	"are-we-alive/test/support/rig"
)

// Real agents on two sites have the series of their line in each output.
func TestLines_series(t *testing.T) {
	t.Parallel()
	a := rig.NewCluster(t, 3, "--web", "127.0.0.1:0").Agents[0]
	a.MustRun("node set a1 --label site=fra")
	a.MustRun("node set a2 --label site=nyc")
	a.MustRun("node set a3 --label site=nyc")
	a.AwaitOutput("/metrics", `awa_line_reachable_paths\{from_site="fra",to_site="nyc"\} 2\n`,
		`awa_line_rtt_seconds\{from_site="fra",to_site="nyc"\} \d`)
	a.AwaitOutput("check_awa --mesh -o influx", `from_site=nyc,to_site=fra .*paths=2i,reachable=2i,broken=0i,rtt=\d`)
	a.AwaitOutput("check_awa --mesh -o json", `"from_site":"nyc","to_site":"nyc","paths":2,"reachable":2,`)
}
