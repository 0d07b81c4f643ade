//go:build system

package monitoring

import (
	"fmt"
	"os"
	"testing"
	"time"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

const (
	runsFile    = "/run/hanging/runs"    // a line for each run of the service's check
	timeoutFile = "/run/hanging/timeout" // the check fails as soon as this file exists
)

// hangingSite has a service with Debian's intervals, whose check waits like one of a silent server.
const hangingSite = `
object CheckCommand "hangs" {
	command = [ "sh", "-c", "echo run >>` + runsFile + `; until [ -e ` + timeoutFile + ` ]; do sleep 0.1; done; exit 2" ]
}
object Host "web2" {
	import "generic-host"
	address = "10.0.0.2"
	vars.awa_agents = "10.0.0.1"
	import "awa-host"
}
object Service "ssh" {
	import "generic-service"
	host_name = "web2"
	check_command = "hangs"
}
`

// TestIcinga_pauseDuringCheck checks that a service also pauses if its check is running when the pause begins.
func TestIcinga_pauseDuringCheck(t *testing.T) {
	if !rig.OwnHost(t, "icinga2") {
		return
	}
	const retryInterval = 30 * time.Second // of generic-service
	s := rig.NewSite(t, "10.0.0", "web1 web2")
	installIcinga(t, s)
	rig.Must(t, "icinga2", "api", "setup", "--cn", icingaName)
	for _, name := range []string{"apt", "downtimes", "services", "are-we-alive-example"} {
		rig.Must(t, "rm", icingaConf+"/conf.d/"+name+".conf")
	}
	rig.Install(t, "../../packaging/icinga2/awa-existing-hosts.conf", icingaConf+"/conf.d/awa-existing-hosts.conf", "644")
	testaid.NoError(t, os.WriteFile(icingaConf+"/conf.d/hosts.conf", []byte(hangingSite), 0o644))
	rig.Must(t, "install", "-D", "-m", "666", "/dev/null", runsFile)
	runs := func() string { return rig.FileText(t, runsFile) }
	i := runIcinga(t, icingaName)

	i.checkNow("web2!ssh")
	rig.AwaitText(t, runs, "run")
	s["web1"].MustRun("node maintain web2 --for 1h")
	maintained := time.Now()
	i.checkNow("web2!awa-pause")
	rig.WantText(t, i.awaitCheck("web2!awa-pause", maintained), "the other services pause")

	rig.Write(t, timeoutFile, "")
	i.awaitCheck("web2!awa-pause", time.Now().Add(retryInterval))
	rig.WantText(t, runs(), rig.Exactly("run\n"))
}

// checkNow makes Icinga check a service at once.
func (i *icinga) checkNow(service string) {
	i.t.Helper()
	request := fmt.Sprintf(`{"type": "Service", "service": %q, "force": true}`, service)
	testaid.NoError(i.t, i.ask("actions/reschedule-check", request, new([]any)))
}

// awaitCheck waits for a check of a service that begins after a given time, and returns its output.
func (i *icinga) awaitCheck(service string, after time.Time) (output string) {
	i.t.Helper()
	testaid.Await(i.t, 2*time.Minute, func() error {
		found, err := i.record("services", service)
		if err != nil {
			return err
		}
		if began := time.UnixMilli(int64(found.Last.Start * 1000)); began.Before(after) {
			return fmt.Errorf("the last check of %s began at %s, want after %s", service, began, after)
		}
		output = found.Last.Output
		return nil
	})
	return output
}
