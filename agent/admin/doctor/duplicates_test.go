package doctor

import (
	"context"
	"encoding/json"
	"net/netip"
	"strconv"
	"strings"
	"testing"

	"are-we-alive/pkg/alias"
	"are-we-alive/pkg/awa"
)

func importedNode(id uint64, name, host, source string, port awa.Port) awa.Node {
	n := awa.Node{ID: id, Name: name, Host: host}.WithTCP([]awa.Port{port})
	if source != "" {
		n.Extra[awa.KeyImported] = json.RawMessage(strconv.Quote(source))
	}
	return n
}

func TestFindListedTwice(t *testing.T) {
	resolver := alias.Resolver{Lookup: func(_ context.Context, name string) ([]netip.Addr, error) {
		if name == "web1.a.test" {
			return []netip.Addr{netip.MustParseAddr("192.0.2.1")}, nil
		}
		return nil, context.DeadlineExceeded
	}}
	agent := awa.Node{ID: 5, Name: "web1", Host: "192.0.2.1", UID: awa.NewUID()}
	full := importedNode(2, "web1.a.test", "web1.a.test", "hosts", 22)
	short := func(source string, port awa.Port) awa.Node { return importedNode(3, "web1", "192.0.2.1", source, port) }
	for name, test := range map[string]struct {
		nodes        []awa.Node
		text, remove string
	}{
		"an agent stays":         {[]awa.Node{full, agent}, "listed twice: web1 (also as web1.a.test)", "web1.a.test"},
		"a node by hand stays":   {[]awa.Node{full, short("", 80)}, "1 server is listed twice", "web1.a.test"},
		"the older import stays": {[]awa.Node{short("more", 80), full}, "web1.a.test (also as web1)", "web1"},
		"two services of a list": {nodes: []awa.Node{full, short("hosts", 80)}},
		"neither is imported":    {nodes: []awa.Node{agent, importedNode(2, "web1.a.test", "192.0.2.1", "", 80)}},
		"another machine":        {nodes: []awa.Node{agent, importedNode(2, "web1.b.test", "192.0.2.2", "hosts", 22)}},
		"a website":              {nodes: []awa.Node{full, short("", 443).WithWebsite(&awa.Website{URL: "https://192.0.2.1/"})}},
		"another name":           {nodes: []awa.Node{agent, importedNode(2, "www", "192.0.2.1", "hosts", 22)}},
		"a lookup that times out": {
			nodes: []awa.Node{agent, importedNode(2, "web1.b.test", "web1.b.test", "hosts", 22)}, text: "can't tell",
		},
	} {
		t.Run(name, func(t *testing.T) {
			found := findListedTwice(t.Context(), resolver, test.nodes)
			if len(found) != min(len(test.text), 1) {
				t.Fatalf("got %+v, want %q", found, test.text)
			}
			for _, f := range found {
				remove := strings.TrimPrefix(strings.Join(f.Commands, "\n"), "awa-agent node remove ")
				if !strings.Contains(f.Text, test.text) || remove != test.remove || f.Fault || f.Warning != (remove != "") {
					t.Errorf("got %+v, want %q and the removal of %q", f, test.text, test.remove)
				}
			}
		})
	}
}

func TestLook_listedTwice(t *testing.T) {
	w := newWorld(2)
	other := w.nodes[1]
	w.nodes = append(w.nodes, importedNode(9, other.Name+".example.test", other.Host, "hosts", 22))
	if got := print(Look(t.Context(), w.server(t))); !strings.Contains(got, "1 server is listed twice") {
		t.Errorf("got\n%s", got)
	}
}
