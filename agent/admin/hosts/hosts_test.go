package hosts

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func testSet() awa.NodeSet {
	return awa.NodeSet{Cluster: "c1", History: awa.History{Epoch: 2, ID: "aa"}, State: 10, Nodes: []awa.Node{
		{ID: 1, Name: "web1", Host: "10.0.0.1", Port: 25483, UID: "u1", Labels: map[string]string{"role": "web"}},
		{ID: 2, Name: "spot1", Host: "10.0.0.2", Port: 25483, UID: "u2", Ephemeral: "1h"},
		awa.Node{ID: 3, Name: "bmc1", Host: "bmc1", Port: 22}.WithGroups([]string{"a b", "a_b"}),
		{ID: 4, Name: "db1", Host: "fd00::4", Port: 25483, UID: "u4"},
	}}
}

func testOptions() Options {
	return Options{
		Agents:  []string{"10.0.0.1:25483"},
		Prefix:  "awa",
		Selects: func(awa.Node) bool { return true },
		Exists:  func(awa.Node) bool { return false },
	}
}

func mustWrite(t *testing.T, l Language, set awa.NodeSet, o Options) string {
	t.Helper()
	text, _, err := l.Write(set, o)
	testaid.NoError(t, err)
	return text
}

func TestWrite_isStable(t *testing.T) {
	later := testSet()
	later.State++
	later.Nodes[0].Maintenance = "2099-01-01T00:00:00Z"
	slices.Reverse(later.Nodes)
	for _, l := range []Language{icinga(), nagios()} {
		if before, after := mustWrite(t, l, testSet(), testOptions()), mustWrite(t, l, later, testOptions()); before != after {
			t.Errorf("the output changed from\n%s\nto\n%s", before, after)
		}
	}
}

func TestWrite_options(t *testing.T) {
	for name, c := range map[string]struct {
		change         func(*Options)
		icinga, nagios string // expected in the output, or not after a !
	}{
		"spare agents are permanent agents": {
			func(*Options) {}, `[ "10.0.0.1:25483", "[fd00::4]:25483" ]`, " 10.0.0.1:25483,[fd00::4]:25483\n",
		},
		"three agents need no spares": {
			func(o *Options) { o.Agents = []string{"a:1", "b:1", "c:1"} }, `"c:1" ]`, " a:1,b:1,c:1\n",
		},
		"similar groups stay apart": {
			func(o *Options) { o.Prefix = "eu" }, `[ "eu-group:a_b", "eu-group:a_b:`, "+eu-group:a_b,eu-group:a_b:",
		},
		"existing hosts": {
			func(o *Options) { o.Exists = o.Selects }, "!object Host", "!define host",
		},
		"domain": {
			func(o *Options) { o.Domain = "example.org" }, `Host "db1.example.org"`, " db1.example.org\n",
		},
		"key": {
			func(o *Options) { o.KeyFile = new("/etc/k") }, `vars.awa_key_file = "/etc/k"`, " --key-file /etc/k\n",
		},
		"a template replaces the default contacts": {
			func(o *Options) { o.HostTemplate = "mine" }, "!icingaadmins", "!admins",
		},
		"service template": {
			func(o *Options) { o.ServiceTemplate = "mine" }, `import "mine"`, " mine,are-we-alive-node-service\n",
		},
	} {
		o := testOptions()
		c.change(&o)
		for format, want := range map[string]string{"icinga2": c.icinga, "nagios": c.nagios} {
			l, _ := LanguageOf(format)
			text := mustWrite(t, l, testSet(), o)
			if part, not := strings.CutPrefix(want, "!"); strings.Contains(text, part) == not {
				t.Errorf("%s: want %q in\n%s", name, want, text)
			}
		}
	}
}

func TestWrite_refuses(t *testing.T) {
	for name, change := range map[string]func(*awa.NodeSet, *Options){
		"no nodes":           func(s *awa.NodeSet, _ *Options) { s.Nodes = nil },
		"invalid name":       func(s *awa.NodeSet, _ *Options) { s.Nodes[0].Name = "a'b" },
		"label of two lines": func(s *awa.NodeSet, _ *Options) { s.Nodes[0].Labels["role"] = "a\nb" },
		"nothing selected":   func(_ *awa.NodeSet, o *Options) { o.Selects = o.Exists },
		"blank in the key":   func(_ *awa.NodeSet, o *Options) { o.KeyFile = new("/my key") },
		"invalid domain":     func(_ *awa.NodeSet, o *Options) { o.Domain = ".org" },
	} {
		set := testSet()
		o := testOptions()
		change(&set, &o)
		if text, _, err := nagios().Write(set, o); err == nil || text != "" {
			t.Errorf("%s: got %q, %v", name, text, err)
		}
	}
}

func TestInstalled_Check(t *testing.T) {
	o := testOptions()
	o.Position = true
	installed, err := ReadInstalled(mustWrite(t, icinga(), testSet(), o))
	testaid.NoError(t, err)
	for name, c := range map[string]struct {
		change func(*awa.NodeSet)
		want   error
	}{
		"same":            {func(*awa.NodeSet) {}, nil},
		"newer":           {func(s *awa.NodeSet) { s.State++ }, nil},
		"lagging":         {func(s *awa.NodeSet) { s.State-- }, ErrOlder},
		"known to be old": {func(s *awa.NodeSet) { s.OldList = true }, ErrOldList},
		"empty":           {func(s *awa.NodeSet) { s.Nodes = nil }, ErrEmpty},
		"other cluster":   {func(s *awa.NodeSet) { s.Cluster = "c2" }, ErrOtherCluster},
		"earlier history": {func(s *awa.NodeSet) { s.History.Epoch-- }, ErrOlder},
		"rival history":   {func(s *awa.NodeSet) { s.History.ID = "bb" }, ErrOlder},
		"restored": {func(s *awa.NodeSet) {
			s.History.Epoch++
			s.State--
		}, nil},
	} {
		set := testSet()
		c.change(&set)
		if err := installed.Check(set); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
	if _, err := ReadInstalled(positionMark + "damaged\n"); err == nil {
		t.Error("a damaged position was accepted")
	}
}

func TestCompare(t *testing.T) {
	lone := awa.NodeSet{Cluster: "c2", State: 99, Nodes: testSet().Nodes[:1]}
	shortened := testSet()
	shortened.State++
	shortened.Nodes = shortened.Nodes[1:]
	if best := slices.MaxFunc([]awa.NodeSet{lone, testSet(), shortened}, Compare); best.State != shortened.State {
		t.Errorf("the best list is %+v", best)
	}
}

func TestWrite_outboundOnlyHasNoAddressAndIsNoSpare(t *testing.T) {
	set := testSet()
	set.Nodes[3] = set.Nodes[3].WithOutboundOnly(true)
	if text := mustWrite(t, icinga(), set, testOptions()); strings.Contains(text, "fd00::4") {
		t.Errorf("the output has the address of db1:\n%s", text)
	}
}

func TestWrite_website(t *testing.T) {
	set := testSet()
	shop := awa.Node{ID: 5, Name: "shop", Host: "shop.example.test", Port: 443}.WithTCP([]awa.Port{443})
	set.Nodes = append(set.Nodes, shop.WithWebsite(&awa.Website{URL: "https://shop.example.test/"}))
	o := testOptions()
	o.Selects = func(n awa.Node) bool { return n.Name == "shop" }
	if text := mustWrite(t, icinga(), set, o); strings.Contains(text, "\taddress") {
		t.Errorf("the host has an address, which Icinga's default rules ping:\n%s", text)
	}
	if text := mustWrite(t, nagios(), set, o); !strings.Contains(text, " check_awa_node!shop!") {
		t.Errorf("the host doesn't have the website's state:\n%s", text)
	}
}
