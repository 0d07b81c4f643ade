package doctor

import (
	"context"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
)

// withNodes is a world whose local agent, web1, has these nodes in its status.
type withNodes struct {
	*world
	nodes []awa.NodeStatus
}

func (w withNodes) ClusterStatus(context.Context, string, bool, ...string) (awa.ClusterStatus, error) {
	return awa.ClusterStatus{Agent: "web1", Nodes: w.nodes}, nil
}

func TestLook_derivedCodes(t *testing.T) {
	crash := &awa.Crash{Back: time.Now().Unix()}
	link := &awa.Loss{Percent: 16, Link: &awa.LossyLink{SeenBy: 3, Of: 3}}
	path := &awa.Loss{Percent: 4, Paths: []awa.LossyPath{{From: "web1", Percent: 16}}}
	maintained := awa.Node{Maintenance: time.Now().Add(time.Hour).Format(time.RFC3339)}
	for name, test := range map[string]struct {
		own, other awa.NodeStatus
		want       string // the start of the output
	}{
		"its reboot": {own: awa.NodeStatus{Vitals: awa.Vitals{Crash: crash}},
			want: say.Crashed.Headline("web1") + " (UNEXPECTED_REBOOT): " + say.Crashed.Why() + " ! " + say.Crashed.Advice("web1")},
		"its link": {own: awa.NodeStatus{Vitals: awa.Vitals{Loss: link}},
			want: say.LosesPackets.Headline("web1") + " (PACKET_LOSS): about 16%, seen by 3 of 3 agents ✗ " +
				say.LosesPackets.Advice("web1")},
		"a path from it": {other: awa.NodeStatus{Vitals: awa.Vitals{Loss: path}},
			want: say.Path("web1", "db1").Headline("") + " (PACKET_LOSS): about 16% ✗ " + say.Path("web1", "db1").Advice("")},
		"a full volume": {own: awa.NodeStatus{
			Vitals: awa.Vitals{Disks: map[awa.HealthCode]string{awa.FileSystemFull: "/tmp is full"}}},
			want: say.Of(awa.FileSystemFull).Headline("web1") + " (FILESYSTEM_FULL): /tmp is full ✗ " +
				say.Of(awa.FileSystemFull).Advice("web1") + ". This shows the free space"},
		"another server":    {other: awa.NodeStatus{Vitals: awa.Vitals{Crash: crash, Loss: link}}},
		"under maintenance": {own: awa.NodeStatus{Node: maintained, Vitals: awa.Vitals{Crash: crash, Loss: link}}},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := []awa.NodeStatus{test.own, test.other}
			for i, name := range []string{"web1", "db1"} {
				nodes[i].Node.Name = name
				nodes[i].Verdict = awa.Online
			}
			w := newWorld(1)
			s := w.server(t)
			s.Ask = withNodes{w, nodes}
			got := print(run(t.Context(), s, []inspection{{"warnings", derivedCodes}}, Within))
			if !strings.HasPrefix(got, test.want) || (got == "") != (test.want == "") {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}
