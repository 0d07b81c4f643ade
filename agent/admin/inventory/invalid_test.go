package inventory

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestRead_skipInvalid(t *testing.T) {
	text := "name,ip\nweb1,10.0.0.1\ndb$,10.0.0.2\na,b,c\n" + strings.Repeat("db2,10.0.0.256\n", 2*maxProblems) + "web2,"
	_, err := Read(strings.NewReader(text))
	if _, ok := errors.AsType[InvalidLinesError](err); !ok {
		t.Errorf("Read: %v", err)
	}
	l, err := Options{SkipInvalid: true}.Read(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	if len(l.Servers) != 2 || len(l.Skipped) != 2+2*maxProblems {
		t.Fatalf("read %v, skipped %v", l.Servers, l.Skipped)
	}
	for i, want := range []Skipped{{Line: 3, Host: "10.0.0.2"}, {Line: 4}, {Line: 5, Name: "db2"}} {
		want.Why = l.Skipped[i].Why
		if l.Skipped[i] != want {
			t.Errorf("got %#v, want %#v", l.Skipped[i], want)
		}
	}
}

func TestRead_saysWhatItLeavesOut(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.0.1 web1\nfd00::1 web1":                "first address of a name: web1 in line 2",
		"127.0.1.1 me\n10.0.0.1 web1":                "loopback or placeholder address: me",
		"Node,Name,Host,IP\npve1,web1,esx1,10.0.0.1": `the columns "Node" and "Host"`,
		"name,ip\nAP 01,10.0.0.1":                    "hyphens: AP-01",
		"name,ip\nweb1,\nPanel 1,\nPanel 2,":         `2 rows with no address, and no name to look up: "Panel 1" in line 3`,
		"Nome,IP\nweb1,10.0.0.1":                     `call it "name"`,
		"1,web1\n2,web2":                             "the row numbers",
		"name,ip\nweb1,":                             "looked up by name: web1",
		"name,ip\nweb1,\"10.0.0.1, 10.0.0.2\"":       "first address in line 2",
		"Hostname,IP,Switch,Port\na,10.0.0.1,sw1,12": "lists switch ports",
	} {
		l, err := Read(strings.NewReader(text))
		if err != nil {
			t.Fatalf("Read(%q): %v, want no error", text, err)
		}
		if got := strings.Join(slices.Concat(l.Ignored, l.Notes), "\n"); !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestRead_groupsOfRows(t *testing.T) {
	l, err := Read(strings.NewReader("name,group\nw2,\"web; Data Bases,prod\"\nw2,eu"))
	if err != nil {
		t.Fatal(err)
	}
	s := l.Servers[0]
	if s.Labels["group"] != "web" || !slices.Equal(s.Groups, []string{"Data Bases", "eu", "prod", "web"}) {
		t.Errorf("got %+v", s)
	}
}
