package commands

import (
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// TestFIPS runs one cluster of agents in each of Go's FIPS modes, and asks each agent in each mode.
func TestFIPS(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	modes := []string{"on", "off", "only"}
	key := program.NewKey(t)
	var agents []*rig.Agent
	how := "--first"
	for _, mode := range modes {
		a := rig.NewAgent(t, "fips-"+mode, how, "--key-file", key)
		a.Key = key
		a.Env = []string{"GODEBUG=fips140=" + mode}
		a.Start()
		a.AwaitLogLine("registered")
		agents = append(agents, a)
		how = "--join=" + a.Addr()
	}
	for _, a := range agents {
		for _, mode := range modes {
			a.AwaitOutput("GODEBUG=fips140="+mode+" check_awa", "^AWA OK - 3 nodes online", "exit 0$")
		}
	}
	for _, command := range []string{"node set fips-on --label a=b", "key new new.key", "key new-check check.key"} {
		agents[0].WantOutput("GODEBUG=fips140=only awa-agent "+command, "exit 0$")
	}
}
