package diagnosis

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// racks returns n1 and the nodes s0-s59, of which first through last are silent. A rack has 5 nodes, and a site 30.
func racks(first, last int) awa.ClusterStatus {
	var nodes []awa.NodeStatus
	for i := range 60 {
		n := online(fmt.Sprint("s", i))
		if first <= i && i <= last {
			n = silent(n.Node.Name)
		}
		n.Node.Labels = map[string]string{"rack": fmt.Sprint(i / 5), "site": fmt.Sprint(i / 30)}
		nodes = append(nodes, n)
	}
	return statusOf(nodes...)
}

func TestGroup_keepsLabels(t *testing.T) {
	inGroup := func(st awa.ClusterStatus) awa.ClusterStatus {
		for i := 1; i <= 3; i++ {
			st.Nodes[i].Node.Labels[awa.LabelGroup] = "web"
		}
		return st
	}
	shared := inGroup(racks(0, 2))
	shared.Nodes[9].Node.Labels[awa.LabelGroup] = "db"
	shared.Nodes[9].Node = shared.Nodes[9].Node.WithGroups([]string{"db", "web"})
	devices := racks(0, 30) // so many silent agents would be a partition
	for i := 1; i < len(devices.Nodes); i++ {
		devices.Nodes[i].Node.UID = ""
	}
	clocks := racks(0, -1)
	for i := 1; i <= 6; i++ {
		clocks.Nodes[i].Skew = time.Minute
	}
	for i := range clocks.Nodes {
		clocks.Nodes[i].SkewError = time.Millisecond
	}
	for name, c := range map[string]struct {
		st   awa.ClusterStatus
		want string
	}{
		"healthy":                    {racks(0, -1), ""},
		"most of a rack":             {racks(0, 3), "s0-s3"},
		"a rack and one more":        {racks(4, 9), "rack=1; s4"},
		"two racks":                  {racks(0, 9), "rack=0; rack=1"},
		"a site and one more":        {devices, "site=0; s30"},
		"many racks":                 {racks(0, 24), "s0-s24"},
		"the observer is cut off":    {racks(0, 59), "s0-s59"},
		"clocks differ":              {clocks, "s0-s5"},
		"labels overlap":             {inGroup(racks(0, 5)), "rack=0; s5"},
		"a group has an online node": {shared, "s0-s2"},
	} {
		var names []string
		for _, f := range Group(Diagnose(c.st, now), c.st.Nodes) {
			names = append(names, cmp.Or(f.Label, f.Names()))
		}
		if got := strings.Join(names, "; "); got != c.want {
			t.Errorf("%s: Group() = %q, want %q", name, got, c.want)
		}
	}
}
