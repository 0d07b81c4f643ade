//go:build system

package events

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// A check warns, becomes critical, outlasts a restart of its agent and recovers.
func TestLocalChecks(t *testing.T) {
	t.Parallel()
	notices := newNotices(t)
	a1 := rig.StartAlone(t, "--web", "127.0.0.1:0", "--on-event", notices.program)
	a := program.NewAgent(t, "web3", "--key-file", "", "--join", a1.Addr())
	config := filepath.Join(a.Dir, "cluster_info.json")
	configureExit := func(code int) {
		rig.Write(t, config, fmt.Sprintf(`{"checks": {"fine": "true", "disk": {"interval": "4s",
			"args": ["/usr/lib/nagios/plugins/check_dummy", "%d", "4 %% free|a=1"]}}}`, code))
	}
	awaitSeverities := func(want string) {
		t.Helper()
		rig.AwaitText(t, func() string {
			var got []string
			for _, m := range notices.all() {
				for _, e := range m.Events {
					if e.Code == "CHECK:disk" && e.Node == "web3" {
						got = append(got, string(e.Severity))
					}
				}
			}
			return strings.Join(got, " ")
		}, rig.Exactly(want))
	}
	configureExit(1)
	a.Start()
	a1.AwaitOutput("check_awa", "^AWA WARNING - "+say.Check("disk", awa.CheckWarning).Headline("web3")+
		`: .*4 % free \(2 nodes online\) \|`,
		"!a=1", "exit 1")
	awaitSeverities("warning")

	critical := say.Check("disk", awa.CheckCritical).Headline
	configureExit(2)
	a.Signal(syscall.SIGHUP)
	a1.AwaitOutput("check_awa -v", "CRITICAL - "+critical("web3"),
		`web3 +Online .*disk: CRITICAL: 4 % free`, "exit 2")
	for args, code := range map[string]string{"--checks ok": "0", "--checks warning": "1", "--node web3": "1", "--node a1": "0",
		"--node web3 --checks critical": "2", "--checks never": "3"} {
		a1.AwaitOutput("check_awa "+args, "exit "+code)
	}
	a1.AwaitOutput("check_awa -o json",
		`"checks":\[{"name":"disk","state":"critical","text":"CRITICAL: 4 % free"[^}]*},{"name":"fine"`)
	a1.AwaitOutput("check_awa -o influx", `awa_check,check=disk,.*node=web3 agent="a1",state=2i`)
	a1.AwaitOutput("/metrics", `awa_check_state{check="disk",node="web3"} 2`, `awa_check_state{check="fine",node="web3"} 0`)
	a1.AwaitOutput("/", "<h2><a [^>]*>"+critical("web3")+"</a></h2>", "<samp>CRITICAL: 4 % free",
		"<span>"+critical("web3"), `<tr[^>]* class="bad"`, `!<tr[^>]* class="off"`)
	awaitSeverities("warning critical")

	a.Kill()
	a.Start()
	a1.AwaitOutput("check_awa", "CRITICAL - "+critical("web3"))
	a1.AwaitOutput("awa-agent events --node web3",
		"raised.*CHECK:disk.*warning", "raised.*CHECK:disk.*critical", "!cleared.*CHECK")
	a1.AwaitOutput("awa-agent node maintain web3 --for 1h", "exit 0")
	a1.AwaitOutput("check_awa", "exit 0")
	awaitSeverities("warning critical ok")
	a1.AwaitOutput("awa-agent node maintain web3 --off", "exit 0")
	awaitSeverities("warning critical ok critical")

	configureExit(0)
	a.Signal(syscall.SIGHUP)
	a1.AwaitOutput("check_awa", `OK - 2 nodes online \|`)
	a1.AwaitOutput("awa-agent events --node web3", "cleared.*CHECK:disk")
	awaitSeverities("warning critical ok critical ok")

	testaid.NoError(t, os.Chmod(config, 0o666))
	a1.WantOutput("awa-agent doctor --config "+config, "go-w", "exit 1")
}
