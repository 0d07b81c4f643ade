package inventory

import (
	"fmt"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
)

// mixedLists have web1 with an address, and two entries without.
var mixedLists = map[string]string{
	"CSV":            "Name,Role,IP\nweb1,Server,10.0.0.1/24\npanel1,Panel,\njack1,Jack,-",
	"DNS names":      "VM,DNS Name,Host\nweb1,w.test,esx1\ntpl1,,esx1\ntpl2,,esx1",
	"placeholders":   "name,ip\nweb1,10.0.0.1\ntpl1,None\ntpl2,DHCP",
	"no header":      "web1;10.0.0.1\npanel1;\npanel2;;22",
	"blanks":         "web1 10.0.0.1\npanel1\npanel2",
	"Ansible INI":    "[all]\nweb1 ansible_host=10.0.0.1\ntpl[1:2]",
	"Ansible YAML":   "all:\n  hosts:\n    web1: {ansible_host: w.test}\n    tpl1:\n    tpl2:",
	"Ansible's JSON": `{"_meta": {"hostvars": {"web1": {"ansible_host": "10.0.0.1"}}}, "vms": {"hosts": ["web1", "a", "b"]}}`,
}

// wantOnlyWeb1 asserts that SkipNoAddress leaves web1 of a list, and counts the rest.
func wantOnlyWeb1(t *testing.T, text string, leftOut int) {
	t.Helper()
	l, err := Options{SkipNoAddress: true}.Read(strings.NewReader(text))
	if err != nil {
		t.Fatalf("%.80q: %v", text, err)
	}
	counted := strings.Contains(strings.Join(l.Ignored, "\n"), fmt.Sprint(leftOut, " rows without an address"))
	if len(l.Servers) != 1 || l.Servers[0].Name != "web1" || !counted || len(l.Notes) > 0 {
		t.Errorf("%.80q: read %v, ignored %q, noted %q", text, l.Servers, l.Ignored, l.Notes)
	}
}

func TestRead_rowsWithoutAnAddress(t *testing.T) {
	for name, text := range mixedLists {
		t.Run(name, func(t *testing.T) {
			wantOnlyWeb1(t, text, 2)
			l, err := Read(strings.NewReader(text))
			if err != nil {
				t.Fatal(err)
			}
			notes := strings.Join(l.Notes, "\n")
			if len(l.Servers) != 3 || !strings.Contains(notes, "2 rows") || !strings.Contains(notes, "--skip-no-address") {
				t.Errorf("read %v, noted %q", l.Servers, notes)
			}
		})
	}
}

func TestRead_invalidRowsWithoutAnAddress(t *testing.T) {
	var huge strings.Builder
	for i := range awa.MaxNodes {
		fmt.Fprintf(&huge, "\njack%d,", i)
	}
	for text, leftOut := range map[string]int{
		"strip,\nPanel 1,\nweb1,10.0.0.1":             2,
		"10.0.0.1 web1\npanel1\n\tPanel 2":            2,
		"name,ip\nweb1,10.0.0.1\nweb1,\nJ1.02.03,":    2,
		"name,ip\nweb1,10.0.0.1\na,0.0.0.0\nb,<none>": 2,
		"name,ip\nweb1,10.0.0.1" + huge.String():      awa.MaxNodes,
	} {
		wantOnlyWeb1(t, text, leftOut)
		if _, err := Read(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), "--skip-no-address") {
			t.Errorf("Read(%.80q): %v, want an error that names the flag", text, err)
		}
	}
}

func TestRead_listsWithoutAnyAddress(t *testing.T) {
	for _, text := range []string{"web1\ndb1.test:22", "[web]\nweb1\nweb2", "name,role\nweb1,a", "name,ip\nweb1,"} {
		l, err := Read(strings.NewReader(text))
		if err != nil || strings.Contains(strings.Join(l.Notes, "\n"), "--skip-no-address") {
			t.Errorf("Read(%q) = %+v, %v, want a list without the hint", text, l, err)
		}
		_, err = Options{SkipNoAddress: true}.Read(strings.NewReader(text))
		if err == nil || !strings.Contains(err.Error(), "leaves nothing") {
			t.Errorf("%q: got %v, want a refusal", text, err)
		}
	}
}

func TestRead_mistypedAddressIsNotMissing(t *testing.T) {
	for _, text := range []string{
		"10.0.0.1\n10.0.0.256", "name,ip\na,10.0.0.1\nb,10.0.0", "10.0.0.1 a\n10.0.0 b", "::2 a\n::g b",
	} {
		_, err := Options{SkipNoAddress: true}.Read(strings.NewReader(text))
		if err == nil || !strings.Contains(err.Error(), "has errors") {
			t.Errorf("%q: got %v, want an invalid line", text, err)
		}
	}
}

func TestRead_fullNamesAreAnsiblesAddresses(t *testing.T) {
	l, err := Read(strings.NewReader("[web]\nweb1.example.net\nweb2.example.net\ndb1 ansible_host=10.0.0.3"))
	if err != nil || len(l.Servers) != 3 || len(l.Notes) > 0 {
		t.Errorf("read %v, noted %q: %v", l.Servers, l.Notes, err)
	}
}

func TestRead_portOfASpreadsheet(t *testing.T) {
	for _, text := range []string{"name,ip,port\nweb1,10.0.0.1,22.0", "web1;10.0.0.1;22.00"} {
		if l, err := Read(strings.NewReader(text)); err != nil || fmt.Sprint(l.Servers[0].Ports) != "[22]" {
			t.Errorf("Read(%q) = %+v, %v, want port 22", text, l, err)
		}
	}
}
