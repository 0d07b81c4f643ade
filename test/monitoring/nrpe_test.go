//go:build system

package monitoring

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// TestNRPE runs the shipped command under Debian's NRPE server, and queries it with check_nrpe as
// Nagios does. It uses both current packets and version 2 packets, which hold 1,023 bytes. The
// former must return check_awa's exact output, and the latter its first line.
func TestNRPE(t *testing.T) {
	if !rig.OwnHost(t, "/usr/sbin/nrpe", nagiosPlugins+"/check_nrpe") {
		return
	}
	s := rig.NewSite(t, "127.0.0", "web1 web2 db1")
	installPlugin(t, s)
	rig.Install(t, "../../packaging/nrpe/are-we-alive.cfg", "/etc/nagios/nrpe.d/are-we-alive.cfg", "644")
	rig.StartServer(t, rig.AsUser(t, "nagios", "/usr/sbin/nrpe", "-c", "/etc/nagios/nrpe.cfg", "-f"))

	awaitNRPE(t, s, 0, `AWA OK - 3 nodes online`, "")
	s["db1"].Kill()
	awaitNRPE(t, s, 2, "AWA CRITICAL - "+say.AgentDown.Plugin("db1")+` \(2 of 3 online\)`, rig.StartAdvice("db1"))
	s["db1"].Start()
	awaitNRPE(t, s, 0, `AWA OK - 3 nodes online`, "")

	// Add more dead nodes than one packet can name.
	for i := range 40 {
		s["web1"].MustRun(fmt.Sprintf("node add a-server-with-a-long-name-that-does-not-answer-%03d 127.0.0.1 1", 2*i))
	}
	awaitNRPE(t, s, 2, "AWA CRITICAL - "+say.Offline(`a-server-with-a-long-name.* and \d+ more`)+`: .* \(3 of 43 online\)`,
		"On ")

	for _, a := range s {
		a.Kill()
	}
	awaitNRPE(t, s, 2, `AWA CRITICAL - no status: agent 127\.0\.0\.1:25483 refuses connections`, "")
}

// volatile matches the values that vary between checks.
var volatile = regexp.MustCompile(`(rtt_max|skew_max|time)=\d+\.\d+s| +\d+ (?:m?s|min) +`)

// awaitNRPE waits until check_awa returns this result, then expects the same exit code and output
// from check_nrpe, except for measured times.
func awaitNRPE(t *testing.T, s rig.Site, code int, line, advice string) {
	t.Helper()
	testaid.Await(t, 30*time.Second, func() error {
		own := s["web1"].Read("check_awa -H 127.0.0.1 -t 4 --ignore-planned --perfdata fixed --problems")
		for _, version := range []string{"", "-2"} {
			args := strings.Fields("-H 127.0.0.1 -t 10 -c check_awa " + version)
			got := rig.OutputOf(t, exec.Command(nagiosPlugins+"/check_nrpe", args...))
			if steadyPart(got, version) != steadyPart(own, version) {
				return fmt.Errorf("check_nrpe %s says\n%s\nand check_awa\n%s", version, got, own)
			}
		}
		return rig.Mismatch(own, fmt.Sprintf(`^%s \| .*state=%d;;;0;3 loss_max=\S+\n%s(?s:.*)exit %[2]d`, line, code, advice))
	})
}

// steadyPart returns an output without measured times. For version 2, it has only the first line and the exit code.
func steadyPart(output, version string) string {
	lines := strings.Split(volatile.ReplaceAllString(output, "T"), "\n")
	if version == "-2" {
		lines = []string{lines[0], lines[len(lines)-1]}
	}
	return strings.Join(lines, "\n")
}
