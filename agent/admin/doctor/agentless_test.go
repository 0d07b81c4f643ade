package doctor

import (
	"context"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
)

// withoutPing is a world whose agents are not permitted to send pings.
type withoutPing struct{ *world }

func (w withoutPing) Ping(ctx context.Context, addr string, fresh bool) (awa.Self, error) {
	self, err := w.world.Ping(ctx, addr, fresh)
	self.CantPing = true
	return self, err
}

func TestLook_nodesWithoutAgent(t *testing.T) {
	ups := awa.Node{ID: 9, Name: "ups1", Host: "127.1.0.9"}.WithPing()
	from := func(site string) awa.Node { return ups.WithFrom(map[string]string{"site": site}) }
	const note = "The agent can't send pings, but has no ping node to watch\n"
	for name, test := range map[string]struct {
		node              awa.Node
		cantPing, hasUnit bool
		want              string // the start of the findings; "" for none
	}{
		"all is well":               {node: from("b")},
		"no ping node":              {node: awa.Node{ID: 9, Name: "sw1"}.WithTCP([]awa.Port{22}), cantPing: true, want: note},
		"another agent's ping node": {node: from("b"), cantPing: true, want: note},
		"its own ping node": {node: from("a"), cantPing: true,
			want: "The agent isn't permitted to send pings, so it can't check ups1 ✗ As root, allow ping"},
		"as a service": {node: ups, cantPing: true, hasUnit: true,
			want: "The agent isn't permitted to send pings, so it can't check ups1 ✗ Give the service CAP_NET_RAW"},
		"a label that no agent has": {node: from("c"),
			want: "No agent has the label site=c, so ups1 is not checked ! With awa-agent node set, "},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(2)
			w.nodes[0].Labels, w.nodes[1].Labels = map[string]string{"site": "a"}, map[string]string{"site": "b"}
			w.nodes = append(w.nodes, test.node)
			s := w.server(t)
			if test.cantPing {
				s.Ask = withoutPing{w}
			}
			if test.hasUnit {
				s.Run = func(context.Context, string, ...string) string { return "LoadState=loaded\nActiveState=active\n" }
			}
			got := print(run(t.Context(), s, []inspection{{"ping", pingPermission}, {"watchers", watchers}}, Within))
			if !strings.HasPrefix(got, test.want) || strings.Count(got, "\n") != min(len(test.want), 1) {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}
