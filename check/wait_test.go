package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
)

// n3 has no agent, and has moved to an address where nothing answers. Its old server still does.
func TestWait_looksNamesUpAgain(t *testing.T) {
	for args, want := range map[string]string{
		"--wait 45 --node n3":       "2 [n3]",
		"--wait 45 --label role=db": "2 [n3]",
		"--wait 45 --node n2":       "0 []",
		"--node n3":                 "0 []",
	} {
		synctest.Test(t, func(t *testing.T) {
			f, began := &fake{}, time.Now()
			answer := func(context.Context) (awa.ClusterStatus, error) {
				st := cluster(3)
				if len(f.lookedUp) > 0 && time.Since(began) > 20*time.Second {
					st = cluster(3, 3)
				} else {
					st.Nodes[2].Age = time.Since(began) + time.Millisecond
				}
				st.Nodes[2].Node.Host = "db.example.test"
				st.Nodes[2].Node.Labels = map[string]string{"role": "db"}
				st.Nodes[2].Node = st.Nodes[2].Node.WithTCP([]awa.Port{22})
				return st, nil
			}
			f.agents = agents{"10.0.0.1:25483": answer}
			code, out, _ := checkWith(t, t.Context(), f, strings.Fields("-H 10.0.0.1 "+args)...)
			if got := fmt.Sprint(code, " ", f.lookedUp); got != want {
				t.Errorf("%s: got the exit code and lookups %s, want %s: %s", args, got, want, out)
			}
		})
	}
}
