package alias

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
)

func TestMatch(t *testing.T) {
	for names, want := range map[string]bool{
		"web1 web1.example.test":    true,
		"WEB1 web1.Example.test.":   true,
		"web1. web1.example.test":   true,
		"web1 web1":                 false,
		"web1 WEB1.":                false,
		"web1 web10.example.test":   false,
		"web1.a.test web1.b.test":   false,
		"web1.a web1.a.test":        false,
		"www web1.example.test":     false,
		"example web1.example.test": false,
		"10 10.0.0.1":               false,
	} {
		a, b, _ := strings.Cut(names, " ")
		if Match(a, b) != want || Match(b, a) != want {
			t.Errorf("Match(%s) = %t, and reversed %t, want %t", names, Match(a, b), Match(b, a), want)
		}
	}
}

var errUnknown = errors.New("no such host")

// onWeb1 returns the resolver of a Debian server with two interfaces.
func onWeb1() Resolver {
	names := map[string]string{
		"web1":        "127.0.1.1",
		"web1.a.test": "10.0.0.1",
		"web1.b.test": "10.1.0.1",
		"web2":        "::ffff:10.0.0.2",
		"web2.a.test": "2001:db8::2 10.0.0.2",
	}
	return Resolver{
		Own: []netip.Addr{netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("192.0.2.1")},
		Lookup: func(_ context.Context, name string) (addrs []netip.Addr, err error) {
			if names[name] == "" {
				return nil, errUnknown
			}
			for addr := range strings.FieldsSeq(names[name]) {
				addrs = append(addrs, netip.MustParseAddr(addr))
			}
			return addrs, nil
		},
	}
}

func TestResolver_SameMachine(t *testing.T) {
	for name, c := range map[string]struct {
		a, b string
		want bool
		err  error
	}{
		"one shared address":          {a: "web2", b: "web2.a.test", want: true},
		"an address and a name":       {a: "10.0.0.2", b: "web2.a.test", want: true},
		"Debian's line and DNS":       {a: "web1", b: "web1.a.test", want: true},
		"Debian's line and address":   {a: "web1", b: "10.0.0.1", want: true},
		"two own interfaces":          {a: "192.0.2.1", b: "10.0.0.1", want: true},
		"equal hosts need no lookup":  {a: "NAS.test.", b: "nas.test", want: true},
		"the web1 of another site":    {a: "web1", b: "web1.b.test"},
		"two loopback addresses":      {a: "127.0.0.2", b: "127.0.0.3"},
		"a name that doesn't resolve": {a: "web2", b: "web2.b.test", err: errUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			for _, hosts := range [][2]string{{c.a, c.b}, {c.b, c.a}} {
				got, err := onWeb1().SameMachine(t.Context(), hosts[0], hosts[1])
				if got != c.want || !errors.Is(err, c.err) {
					t.Errorf("SameMachine(%v) = %t, %v, want %t, %v", hosts, got, err, c.want, c.err)
				}
			}
		})
	}
}

func TestSystem_resolvesLocalhost(t *testing.T) {
	r := System()
	if len(r.Own) == 0 {
		t.Fatal("found no address of this machine")
	}
	if same, err := r.SameMachine(t.Context(), "localhost", r.Own[len(r.Own)-1].String()); !same {
		t.Errorf("localhost is not this machine: %v", err)
	}
}
