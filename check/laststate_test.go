package main

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

func TestProcess_lastState(t *testing.T) {
	st := cluster(3, 2)
	for i := range st.Nodes {
		st.Nodes[i].Node.Maintenance = "2099-01-01T00:00:00Z"
	}
	addr := serve(t, statusAgent{st: st})
	for args, want := range map[string]int{
		"--node n2":                         0,
		"--node n2 --last-state UP":         0,
		"--node n2 --last-state DOWN":       2,
		"--node n3 --last-state DOWN":       0,
		"--node n2 --last-state DOWN,HARD":  2,
		"--node n2 --last-state DOWN,SOFT":  0,
		"--node n2 --last-state CRITICAL":   2,
		"--node n2 --last-state CRITICAL,0": 0,
		"--node n2 --last-state CRITICAL,1": 2,
		"--node n2 --last-state WARNING":    1,
		"--node n3 --last-state WARNING":    0,
		"--node n2 --last-state 1":          3,
	} {
		out, err := command(t, append(strings.Fields(args), "-H", addr)...).Output()
		if got := exitCode(t, err); got != want {
			t.Errorf("check_awa %s exits with %d, want %d: %s", args, got, want, out)
		}
	}
}

// Icinga and Nagios mail a node's next problem only after a recovery.
func TestProcess_lastStateHoldsNoSilencedProblem(t *testing.T) {
	st := cluster(3)
	n2 := &st.Nodes[1]
	n2.Checks = []awa.CheckResult{{Name: "raid", State: awa.CheckCritical}}
	n2.Node = n2.Node.WithSilences([]awa.Silence{{Code: n2.Checks[0].Code(), Until: time.Now().Add(time.Hour)}})
	out, err := command(t, "--node", "n2", "--last-state", "CRITICAL,1", "-H", serve(t, statusAgent{st: st})).Output()
	if exitCode(t, err) != 0 || !strings.Contains(string(out), "raid is silenced on n2") {
		t.Errorf("check_awa says %s, want OK with the silence", out)
	}
}
