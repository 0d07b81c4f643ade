//go:build system

package test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/test/program"
)

// A check warns, becomes critical, outlasts a restart of its agent and recovers.
func TestLocalChecks(t *testing.T) {
	t.Parallel()
	told := newNotices(t)
	r := newReader(t, "--on-event", told.program)
	a := program.NewAgent(t, "web3", "--key-file", "", "--join", r.agent.Addr())
	config := filepath.Join(a.Dir, "cluster_info.json")
	set := func(code int) {
		saveFile(t, config, fmt.Sprintf(`{"checks": {"fine": "true", "disk": {"interval": "4s",
			"args": ["/usr/lib/nagios/plugins/check_dummy", "%d", "4 %% free|a=1"]}}}`, code))
	}
	awaitTold := func(want string) {
		t.Helper()
		testaid.Await(t, 30*time.Second, func() error {
			var got []string
			for _, m := range told.all() {
				for _, e := range m.Events {
					if e.Code == "CHECK:disk" && e.Node == "web3" {
						got = append(got, string(e.Severity))
					}
				}
			}
			if strings.Join(got, " ") != want {
				return fmt.Errorf("people were told %q, want %s", got, want)
			}
			return nil
		})
	}
	set(1)
	a.Start()
	r.sees("check_awa", `^AWA WARNING - web3: disk 4 % free \(2 nodes online\) \|`, "!a=1", "exit 1")
	awaitTold("warning")

	set(2)
	a.Signal(syscall.SIGHUP)
	r.sees("check_awa -v", "CRITICAL - web3: disk", `web3 +Online .*disk 4 % free`, "exit 2")
	for args, code := range map[string]string{"--checks ok": "0", "--checks warning": "1", "--node web3": "1", "--node a1": "0",
		"--node web3 --checks critical": "2", "--checks never": "3"} {
		r.sees("check_awa "+args, "exit "+code)
	}
	r.sees("check_awa -o json", `"checks":\[{"name":"disk","state":"critical","text":"CRITICAL: 4 % free"},{"name":"fine"`)
	r.sees("check_awa -o influx", `awa_check,check=disk,.*node=web3 agent="a1",state=2i`)
	r.sees("/metrics", `awa_check_state{check="disk",node="web3"} 2`, `awa_check_state{check="fine",node="web3"} 0`)
	r.sees("/", "web3: disk 4 % free", "web3 failed check disk", `<tr[^>]* class="cut"`, `!<tr[^>]* class="off"`)
	awaitTold("warning critical")

	a.Kill()
	a.Start()
	r.sees("check_awa", "CRITICAL - web3: disk")
	r.sees("awa-agent events --node web3", "raised.*CHECK:disk.*warning", "raised.*CHECK:disk.*critical", "!cleared.*CHECK")
	r.sees("awa-agent node maintain web3 --for 1h", "exit 0")
	r.sees("check_awa", "exit 0")
	awaitTold("warning critical ok")
	r.sees("awa-agent node maintain web3 --off", "exit 0")
	awaitTold("warning critical ok critical")

	set(0)
	a.Signal(syscall.SIGHUP)
	r.sees("check_awa", `OK - 2 nodes online \|`)
	r.sees("awa-agent events --node web3", "cleared.*CHECK:disk")
	awaitTold("warning critical ok critical ok")

	testaid.NoError(t, os.Chmod(config, 0o666))
	if got := program.Run(t, "awa-agent", "doctor", "--config", config); got.Code != 1 || !strings.Contains(got.Out, "go-w") {
		t.Errorf("of a file that all may write it says %+v", got)
	}
}
