package host

import (
	"cmp"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
)

// newTestMirror returns the Mirror of the node web1 on the server vm7. Every name has the given addresses.
func newTestMirror(ownHost, addresses string) *Mirror {
	self := func() awa.Node { return awa.Node{Name: "web1", Host: ownHost} }
	own := addressesOf("eth0=192.0.2.1/24 br0=10.0.0.1/24 docker0=172.17.0.1/16 kube-ipvs0=10.96.0.1/32")
	m := NewMirror(self, func(string) []string { return strings.Fields(addresses) }, func() OwnAddresses { return own })
	m.hostName = func() (string, error) { return "vm7.a.test", nil }
	return m
}

func TestMirror_LeadsHere(t *testing.T) {
	const bridge = "the address of its bridge docker0"
	for _, test := range []struct{ host, resolvesTo, ownHost, want string }{
		{host: "dns1", resolvesTo: "127.0.1.1", want: "dns1 resolves to 127.0.1.1"},
		{host: "dns1", resolvesTo: "192.0.2.3 ::1", want: "dns1 resolves to ::1"},
		{host: "blocked", resolvesTo: "0.0.0.0", want: "blocked resolves to 0.0.0.0"},
		{host: "vm7.b.test", resolvesTo: "127.0.1.1", want: "vm7.b.test resolves to 127.0.1.1"},
		{host: "localhost-db", resolvesTo: "127.0.0.1", want: "localhost-db resolves to 127.0.0.1"},
		{host: "172.17.0.1", want: "172.17.0.1 is " + bridge},
		{host: "nas", resolvesTo: "172.17.0.1", want: "nas resolves to 172.17.0.1, " + bridge},

		{host: "dns1", resolvesTo: "192.0.2.3"},
		{host: "not-looked-up"},
		{host: "127.0.0.1"},
		{host: "::1"},
		{host: "LocalHost.", resolvesTo: "127.0.0.1"},
		{host: "localhost.localdomain", resolvesTo: "127.0.0.1"},
		{host: "app.localhost", resolvesTo: "::1"},
		{host: "ip6-localhost", resolvesTo: "::1"},
		{host: "vm7", resolvesTo: "127.0.1.1"},
		{host: "VM7.a.test.", resolvesTo: "127.0.1.1"},
		{host: "web1.a.test", resolvesTo: "127.0.1.1"},
		{host: "www", resolvesTo: "127.0.1.1", ownHost: "www"},
		{host: "192.0.2.1"},
		{host: "10.0.0.1"},
		{host: "10.96.0.1"},
		{host: "172.17.0.2"},
		{host: "172.17.0.1", ownHost: "172.17.0.1"},
		{host: "dns1", resolvesTo: "127.0.1.1", ownHost: "127.0.0.2"},
		{host: "172.17.0.1", ownHost: "localhost"},
	} {
		m := newTestMirror(cmp.Or(test.ownHost, "192.0.2.1"), test.resolvesTo)
		if got := m.LeadsHere(test.host); got != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}
