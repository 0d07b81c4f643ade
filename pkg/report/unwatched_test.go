package report

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

func TestTable_namesUnwatchedFileSystems(t *testing.T) {
	st := awa.ClusterStatus{Agent: "a", Leader: "a", Voters: []string{"a"}}
	for i, points := range []string{"/mnt/nas /srv", "", "/mnt/nas /srv", "/d", "/e", "/f", "/f"} {
		name := string(rune('a' + i))
		st.Nodes = append(st.Nodes, awa.NodeStatus{Node: awa.Node{ID: uint64(i + 1), Name: name, UID: name},
			Verdict: awa.Online, Self: &awa.Self{Unwatched: strings.Fields(points)}})
	}
	r := Evaluate(st, Selection{}, Rules{}, time.Now())
	if r.State != OK {
		t.Errorf("the check is %v: %s; want OK", r.State, r.Text())
	}
	for verbose, want := range [][]string{
		nil,
		{"on a and c: /mnt/nas, /srv\n", "on 2 more servers"},
		{"on a and c: /mnt/nas, /srv\n", "on f and g: /f\n"},
	} {
		var out strings.Builder
		if err := Table(&out, r, Options{Verbose: verbose}); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(out.String(), "not watched") != (want != nil) {
			t.Errorf("with %d -v, the table is\n%s", verbose, &out)
		}
		for _, text := range want {
			if !strings.Contains(out.String(), text) {
				t.Errorf("with %d -v, the table lacks %q:\n%s", verbose, text, &out)
			}
		}
	}
}
