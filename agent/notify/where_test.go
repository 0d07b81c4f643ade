package notify

import (
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

func TestWhereLine(t *testing.T) {
	long := strings.Repeat("x", 60)
	db1 := awa.Node{Name: "db1", Host: "10.0.0.3"}
	labelled := func(labels map[string]string) []awa.Node {
		return []awa.Node{{Name: "db1", Host: "DB1", Labels: labels}}
	}
	for _, test := range []struct {
		nodes []awa.Node
		want  string
	}{
		{[]awa.Node{db1}, "Address: 10.0.0.3."},
		{labelled(nil), ""},
		{labelled(map[string]string{"role": "db", "rack": "r7"}), "Labels: rack=r7, role=db."},
		{labelled(map[string]string{"a": long, "b": long, "site": "fra"}), "Labels: a=" + long + ", site=fra, 1 more."},
		{labelled(map[string]string{"a": long + long}), "Labels: 1, too long to show."},
		{[]awa.Node{db1, {Name: "db2", Host: "10.0.0.4"}}, "Addresses: db1 10.0.0.3, db2 10.0.0.4."},
		{[]awa.Node{db1, db1, db1, db1}, ""},
	} {
		if got := whereLine(diagnosis.Finding{Verdict: awa.Offline, Nodes: test.nodes}); got != test.want {
			t.Errorf("got  %q\nwant %q", got, test.want)
		}
	}
}
