package daemon

import (
	"log/slog"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/resolve"
)

func TestIsFarNode(t *testing.T) {
	d := &Daemon{names: resolve.NewNames(slog.New(slog.DiscardHandler))}
	device := func(host string) awa.NodeStatus { return awa.NodeStatus{Node: awa.Node{Host: host}} }
	website := func(address string) awa.NodeStatus { return awa.NodeStatus{Web: &awa.WebResult{Address: address}} }
	for name, c := range map[string]struct {
		node awa.NodeStatus
		want bool
	}{
		"a public device":            {device("198.51.100.7"), true},
		"a printer in another VLAN":  {device("10.251.252.9"), false},
		"a printer with IPv6":        {device("fd51:a7c3:9e02::9"), false},
		"a name without an address":  {device("printer.example.test"), false},
		"a website in a data center": {website("fd51:a7c3:9e02::9"), true},
		"a website on this server":   {website("127.0.0.1"), false},
	} {
		if got := d.isFarNode(&c.node); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
