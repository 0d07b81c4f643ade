package awa

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

func TestCheckName(t *testing.T) {
	for _, name := range []string{"a", "7", "n1", "web-01.example.org", "A_b.c-D", "AZaz09", strings.Repeat("x", MaxName)} {
		wantError(t, CheckName(name), "")
	}
	for _, name := range []string{"", ".a", "-a", "_a", "a b", "a/b", "a:1", "ä", "a\n", "a\x00",
		strings.Repeat("x", MaxName+1)} {
		if CheckName(name) == nil {
			t.Errorf("%q is taken", name)
		}
	}
}

func TestCheckHost(t *testing.T) {
	wantError(t, CheckHost("web1:80"), "give the port separately")
	long := strings.Repeat(strings.Repeat("x", 49)+".", 5)
	for _, host := range []string{"localhost", "a.example.org", "a.example.org.", "a_b", "10.0.0.1", "::1",
		"fe80::1%eth0", "2001:db8::1", long + "xyz", strings.Repeat("x", 63)} {
		wantError(t, CheckHost(host), "")
	}
	for _, host := range []string{"", ".", "a..b", ".a", "-a", "a.-b", "a b", "a/b", "[::1]", "::1]", "10.0.0.1:80",
		"fe80::1%", "fe80::1%a b", "1::2::3", "ä", "a\n", long + "wxyz", strings.Repeat("x", 64)} {
		if CheckHost(host) == nil {
			t.Errorf("%q is taken", host)
		}
	}
}

func TestCheckReachable(t *testing.T) {
	for _, host := range []string{"localhost", "a.example.org", "a.example.org.", "10.0.0.1", "127.0.0.1", "::1",
		"fe80::1%eth0", "2001:db8::1", "10.0.0.1a", "1a", "web-1"} {
		wantError(t, CheckReachable(host), "")
	}
	for host, text := range map[string]string{
		"10.80.0.300": "is not an IPv4 address", "10.0.0": "is not an IPv4 address",
		"10.0.0.1.": "is not an IPv4 address", "7": "is not an IPv4 address",
		"010.0.0.1": "is not an IPv4 address", "0.0.0.0": "every address of a server", "::": "every address of a server",
		"::ffff:0.0.0.0": "every address of a server", "224.0.0.1": "many servers", "ff02::1": "many servers",
		"255.255.255.255": "many servers",
	} {
		if err := CheckReachable(host); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("CheckReachable(%q) = %v, want the error %q", host, err, text)
		}
	}
}

func TestParseAddr(t *testing.T) {
	for text, want := range map[string]struct {
		host string
		port Port
	}{
		"a": {"a", 7}, "a:1": {"a", 1}, "10.0.0.1": {"10.0.0.1", 7}, "10.0.0.1:65535": {"10.0.0.1", 65535},
		"::1": {"::1", 7}, "[::1]": {"::1", 7}, "[::1]:80": {"::1", 80}, "2001:db8::1": {"2001:db8::1",
			7}, "[fe80::1%eth0]:80": {"fe80::1%eth0", 80},
	} {
		host, port, err := ParseAddr(text, 7)
		if err != nil || host != want.host || port != want.port {
			t.Errorf("%q: got %q, %d, %v", text, host, port, err)
		}
	}
	for text, words := range map[string]string{
		"": "the host is empty", ":80": "the host is empty", "[]": "the host is empty", "a:": "the port after the " +
			"colon is missing",
		"[::1]:": "the port after the colon is missing", "[::1": "write [ADDRESS] or", "[::1]80": "[ADDRESS]:PORT",
		"a:0": `"0" is not a port`, "a:65536": `"65536" is not a port`, "a:http": `"http" is not a port`,
		"a:+1": `"+1" is not a port`, "a:-1": `"-1" is not a port`,
		"a:1:2": "an IPv6 address is written without", "a b": "separate hosts with commas", "http://a:1": "is a URL: write a:1",
		"https://a:1/x?y": "is a URL: write a:1", "http://": "is a URL", "http://a http://b": "is a URL: write a",
		"a:1 b:2": "contains a space", "a\tb": "contains a space", "[a]:1:2": "[ADDRESS]:PORT",
	} {
		if _, _, err := ParseAddr(text, 7); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("%q: got %v, want %q", text, err, words)
		}
	}
}

func FuzzParseAddr(f *testing.F) {
	for _, s := range []string{"a", "a:1", "[::1]:80", "::1", "fe80::1%eth0", "[fe80::1%eth0]", "a:", "[", "a:99999",
		"\xff"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		host, port, err := ParseAddr(s, DefaultPort)
		if err != nil {
			return
		}
		if CheckHost(host) != nil || port == 0 {
			t.Errorf("%q gives %q, %d", s, host, port)
		}
		again, samePort, err := ParseAddr(Addr(host, port), 1)
		if err != nil || again != host || samePort != port {
			t.Errorf("%q gives %q, and that %q, %d, %v", s, Addr(host, port), again, samePort, err)
		}
	})
}

func TestNode_JSON(t *testing.T) {
	for name, n := range map[string]Node{
		"just what it must have": {ID: 1, Name: "n1", Host: "h", Port: 1},
		"everything": {ID: 1, Name: "n1", Host: "::1", Port: 2, UID: NewUID(), Labels: map[string]string{"a": "<b>"},
			Maintenance: "2026-11-23T18:00:00Z", Changed: 9,
			Extra: map[string]json.RawMessage{"unknown": json.RawMessage(`{"a":[1,null]}`), "a": json.RawMessage(`""`)}},
		"unknown keys that look like known ones": {ID: 1, Name: "n1", Host: "h", Port: 1,
			Extra: map[string]json.RawMessage{"ID": json.RawMessage(`7`), "Name": json.RawMessage(`"other"`),
				"PORT": json.RawMessage(`true`)}},
	} {
		t.Run(name, func(t *testing.T) {
			b, err := json.Marshal(n)
			testaid.NoError(t, err)
			var again Node
			if err := json.Unmarshal(b, &again); err != nil || !reflect.DeepEqual(n, again) {
				t.Errorf("%s reads as %+v, %v", b, again, err)
			}
		})
	}
}

func TestCheckLabels(t *testing.T) {
	many := map[string]string{}
	for i := range MaxLabels + 1 {
		many["k"+Port(i+1).String()] = ""
	}
	if err := CheckLabels(map[string]string{"role": "web", "a.b-c": strings.Repeat("x", MaxLabelValue),
		"u": "ü"}); err != nil {
		t.Error(err)
	}
	most := maps.Clone(many)
	delete(most, "k1")
	wantError(t, CheckLabels(most), "")
	for name, labels := range map[string]map[string]string{
		"too many": many, "a bad name": {"a b": ""}, "an empty name": {"": ""}, "too long": {"a": strings.Repeat("x",
			MaxLabelValue+1)},
		"a line feed": {"a": "1\n2"}, "no UTF-8": {"a": "\xff"}, "a delete": {"a": "\x7f"},
	} {
		if CheckLabels(labels) == nil {
			t.Errorf("%s is taken", name)
		}
	}
}

// A new configuration replaces the values from the previous one, and keeps the values that were set by hand.
func TestNode_Configure(t *testing.T) {
	byHand := Node{ID: 1, Name: "n1", Labels: map[string]string{"rack": "7"}}
	first := byHand.Configure(map[string]string{"role": "db"}, "72h")
	want := byHand
	want.Labels = map[string]string{"rack": "7", "role": "db"}
	want.Ephemeral = "72h"
	want.Configured = []string{"ephemeral", "labels.role"}
	if !reflect.DeepEqual(first, want) || len(byHand.Labels) != 1 {
		t.Errorf("got %+v, want %+v", first, want)
	}
	if !first.LabelConfigured("role") || first.LabelConfigured("rack") || !first.EphemeralConfigured() {
		t.Errorf("configured is %v", first.Configured)
	}
	if back := first.Configure(nil, ""); !reflect.DeepEqual(back, byHand) {
		t.Errorf("got %+v, want %+v", back, byHand)
	}
	bare := Node{ID: 1, Name: "n1"}
	labelled := bare.Configure(map[string]string{"role": "db"}, "")
	if labelled.Labels["role"] != "db" || labelled.EphemeralConfigured() {
		t.Errorf("got %+v", labelled)
	}
	if back := labelled.Configure(nil, ""); !reflect.DeepEqual(back, bare) {
		t.Errorf("got %+v, want %+v", back, bare)
	}
	bare.Ephemeral = "24h"
	if kept := bare.Configure(nil, ""); kept.Ephemeral != "24h" || kept.Expiry() != 24*time.Hour {
		t.Errorf("what a person set became %+v", kept)
	}
	other := first
	if !first.ConfiguredAs(other) {
		t.Error("it is not configured as itself")
	}
	other.Ephemeral = "48h"
	if first.ConfiguredAs(other) {
		t.Error("another time does not count")
	}
	if (Node{}).Expiry() != 0 {
		t.Error("a node that is not ephemeral expires")
	}
}

func TestNode_UntilOnline(t *testing.T) {
	from := time.Date(2028, 2, 29, 23, 59, 59, 0, time.UTC)
	n := Node{Maintenance: MaintenanceUntilOnline(from), Reason: "new disk"}
	if got, ok := n.UntilOnline(); !ok || !got.Equal(from) || !n.InMaintenance(from.AddDate(50, 0, 0)) {
		t.Errorf("%s is since %v, %v", n.Maintenance, got, ok)
	}
	if text := n.UntilAndWhy("x"); text != "until it is back online: new disk" {
		t.Errorf("UntilAndWhy = %q, want %q", text, "until it is back online: new disk")
	}
	for _, end := range []string{"", "2028-02-29T23:59:59Z", "never"} {
		if _, ok := (Node{Maintenance: end}).UntilOnline(); ok {
			t.Errorf("%q lasts until the node is back", end)
		}
	}
}

// Every field of Node must be in nodeFields, under its JSON key. Edits would ignore a field that is missing there.
func TestNodeFields(t *testing.T) {
	notInTable := []string{"changed", "-"} // only the list sets Changed; "-" is Extra
	node := reflect.TypeFor[Node]()
	seen := 0
	for f := range node.Fields() {
		key, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if slices.Contains(notInTable, key) {
			continue
		}
		seen++
		entry := fieldOf(key)
		if entry == nil {
			t.Errorf("the field %s has no line in nodeFields with the key %q", f.Name, key)
			continue
		}
		var n Node
		if at := reflect.ValueOf(entry.at(&n)).Pointer(); at != reflect.ValueOf(&n).Elem().FieldByIndex(f.Index).Addr().Pointer() {
			t.Errorf("the line %q in nodeFields is not about the field %s", key, f.Name)
		}
		if optional := strings.HasSuffix(f.Tag.Get("json"), ",omitempty"); optional != entry.optional {
			t.Errorf("%s: optional is %v, and its tag says %v", key, entry.optional, optional)
		}
	}
	if !t.Failed() && seen != len(nodeFields) {
		t.Errorf("%d of the %d lines of nodeFields are fields of a node", seen, len(nodeFields))
	}
}

// Released voters write unknown keys unchanged, after the known ones. If this version wrote such a key differently, the
// lists would diverge during an upgrade.
func TestNodeFields_released(t *testing.T) {
	released := []string{"id", "name", "host", "port", "uid", "labels", "maintenance", "reason", "ephemeral", "configured"}
	for i, f := range nodeFields {
		if i >= len(released) || f.key != released[i] {
			t.Errorf("%s must stay in Extra: see Add a field to a node in docs/dev/recipes.md", f.key)
		}
	}
	const sent = `{"id":1,"name":"a","host":"h","port":"1","zone":"","later":{"b": 1, "a":"<"},"gone":null}`
	const want = `{"id":1,"name":"a","host":"h","port":"1","later":{"b":1,"a":"\u003c"},"zone":""}`
	d := NewList().Draft()
	create := Edit{Action: Create, Data: []byte(`{"name":"a","host":"h","port":1,"gone":1}`)}
	if _, _, err := d.Decide(create, 1, 1); err != nil {
		t.Fatal(err)
	}
	if c, _, err := d.Decide(Edit{Action: Update, Data: []byte(sent)}, 2, 1); err != nil || c.Data != want {
		t.Errorf("unknown keys are written as %s (%v), want %s", c.Data, err, want)
	}
}

// Every field survives an edit, and a round trip through JSON.
func TestNodeFields_edit(t *testing.T) {
	full := Node{
		ID: 1, Name: "n1", Host: "10.0.0.1", Port: 25483, UID: strings.Repeat("ab", 16),
		Labels: map[string]string{"role": "web"}, Maintenance: "2026-11-23T18:00:00Z", Reason: "new disk",
		Ephemeral: "72h", Configured: []string{"ephemeral", "labels.role"},
		Extra: map[string]json.RawMessage{"unknown": []byte(`"r1"`)},
	}
	b, err := json.Marshal(full)
	testaid.NoError(t, err)
	for _, f := range nodeFields {
		if f.isZero(&full) || !strings.Contains(string(b), fmt.Sprintf("%q:", f.key)) {
			t.Errorf("the node full has no %s: add one", f.key)
		}
	}
	create := strings.Replace(string(b), `"id":1,`, "", 1)
	d := NewList().Draft()
	c, decided, err := d.Decide(Edit{Action: Create, Data: []byte(create)}, 1, 1)
	testaid.NoError(t, err)
	full.Changed = 1
	read, _, _, err := c.Node()
	if err != nil || !reflect.DeepEqual(read, full) || !reflect.DeepEqual(decided, full) {
		t.Errorf("the edit made %+v, which reads as %+v (%v)", decided, read, err)
	}
	var stored Node
	b, err = json.Marshal(full)
	if err == nil {
		err = json.Unmarshal(b, &stored)
	}
	if err != nil || !reflect.DeepEqual(stored, full) {
		t.Errorf("%s reads as %+v (%v)", b, stored, err)
	}
}
