package main

import (
	"strings"
	"testing"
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
