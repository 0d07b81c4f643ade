//go:build system && !only

package faults

import (
	"fmt"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// Every server names a broken path, and the command that it advises ends the warning until the path has worked again.
func TestBrokenPath(t *testing.T) {
	t.Parallel()
	_, all := newServers(t)
	web1, web2, web3 := all[0], all[1], all[2]
	const accept = "awa-agent path accept web2 web3"
	for _, acceptingServer := range []server{web2, web1} {
		web2.host.dropFrom(web3.host)
		for _, s := range all {
			s.awaitAlarm(t, "AWA WARNING - "+say.BrokenPath("web2", "web3").Headline(""), accept)
		}
		acceptingServer.run(t, strings.Fields(accept)[1:]...)
		for _, s := range all {
			s.awaitAlarm(t, "AWA OK - 3 nodes online", "")
			testaid.Await(t, waitMost, func() error { // doctor reads the last background sweep
				if code, out := s.doctor(); code != 0 {
					return fmt.Errorf("doctor on %s finds a fault:\n%s", s.name, out)
				}
				return nil
			})
		}
		web2.host.clearFirewall()
		testaid.Await(t, waitMost, func() error {
			if list := web1.wantOutput(t, "awa-agent node list -o json", "web3"); strings.Contains(list, awa.KeyClosedPaths) {
				return fmt.Errorf("the node list still has a closed path: %s", list)
			}
			return nil
		})
	}
}
