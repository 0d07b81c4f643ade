package inventory

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// ansibleCase is an inventory with its servers, or with a part of its error.
type ansibleCase struct {
	text    string
	want    string // for each server: name, host, :port, the group label after a =, and [groups]
	ignored string // a part of List.Ignored, which must otherwise be empty
	err     string
}

func (c ansibleCase) run(t *testing.T) {
	l, err := Read(strings.NewReader(c.text))
	if err != nil {
		expected := c.err != "" && strings.Contains(err.Error(), c.err)
		if !expected || strings.Contains(err.Error(), "s3cret") {
			t.Fatalf("got the error %q, want %q", err, c.err)
		}
		return
	}
	if got := describeAnsible(l); got != c.want || c.err != "" {
		t.Errorf("read as %s:\n got %s\nwant %s%s", l.Format, got, c.want, c.err)
	}
	ignored := strings.Join(l.Ignored, "\n")
	if !strings.Contains(ignored, c.ignored) || (ignored == "") != (c.ignored == "") {
		t.Errorf("ignored %q, want %q", ignored, c.ignored)
	}
}

func describeAnsible(l *List) string {
	var all []string
	for _, s := range l.Servers {
		text := s.Name
		if s.Host != s.Name {
			text += " " + s.Host
		}
		if s.Ports != nil {
			text += " :" + awa.PortsText(s.Ports)
		}
		if s.Groups != nil {
			text += fmt.Sprint(" =", s.Labels["group"], " ", s.Groups)
		}
		all = append(all, text)
	}
	return strings.Join(all, "; ")
}

var ansibleGroupCases = map[string]ansibleCase{
	"every group, and the first as the label": {text: "m\n[web]\nw\n[db]\nd\nw\n[prod:children]\nweb\ndb\n[all]\nw",
		want: "m; w =web [db prod web]; d =db [db prod]"},
	"the deepest group wins": {
		text: "[z]\nh\n[a]\nh\n[p:children]\na\n[z:vars]\nansible_port=1\n[a:vars]\nansible_port=2",
		want: "h :2 =z [a p z]"},
	"a deep parent wins over a near group": {
		text: "[z]\nh\n[c]\nh\n[b:children]\nc\n[a:children]\nb\n[z:vars]\nansible_port=1\n[b:vars]\nansible_port=2",
		want: "h :2 =z [a b c z]"},
	"then the priority": {
		text: "[a]\nh\n[b]\nh\n[a:vars]\nansible_port=1\nansible_group_priority=2\n[b:vars]\nansible_port=2",
		want: "h :1 =a [a b]"},
	"then the name": {text: "[b]\nh\n[a]\nh\n[b:vars]\nansible_port=2\n[a:vars]\nansible_port=1", want: "h :2 =b [a b]"},
	"the host wins": {text: "h:1\ni ansible_port=None\nj\n[all:vars]\nansible_port=2", want: "h :1; i; j :2"},
	"ungrouped":     {text: "h\ni\n[a]\ni\n[ungrouped:vars]\nansible_port=2", want: "h :2; i =a [a]"},
	"a host named as a group sets the group's variables": {text: "[db]\ndb ansible_port=1\ndb2",
		want: "db :1 =db [db]; db2 :1 =db [db]"},
	"a port on a later line": {text: "[a]\nh\nh:2", want: "h =a [a]", ignored: "port 2 of h in line 3"},
	"an undefined group":     {text: "h\n[wbe:vars]\nansible_port=2", want: "h", ignored: `"wbe" in line 2`},
	"a cycle":                {text: "[a]\nh\n[a:children]\nb\n[b:children]\na", err: "is its own child"},
	"all as a child":         {text: "[a]\nh\n[a:children]\nall", err: `line 4: the group "all" is its own child`},
	"too many hosts":         {text: "a[1:15000]\nb[1:15000]", err: "line 2: a cluster can have at most"},
}

func TestAnsible_Groups(t *testing.T) {
	for name, c := range ansibleGroupCases {
		t.Run(name, c.run)
	}
}

func TestAnsible_LimitsItsWork(t *testing.T) {
	testaid.Slow(t)
	chain := "[g0]\nh[1:20000]\n"
	for i := range 200 {
		chain += fmt.Sprintf("[g%d:children]\ng%d\n", i+1, i)
	}
	aliases := "g0: &g0 {hosts: {h: }}\n"
	for i := range 40 {
		aliases += fmt.Sprintf("g%d: &g%[1]d {children: {a%[1]d: *g%d, b%[1]d: *g%[2]d}}\n", i+1, i)
	}
	for name, text := range map[string]string{"ranges": strings.Repeat("h[1:20000]\n", 9000), "parents": chain,
		"aliases": aliases} {
		t.Run(name, ansibleCase{text: text, err: "too many hosts in too many groups"}.run)
	}
}

func FuzzAnsible(f *testing.F) {
	for _, cases := range []map[string]ansibleCase{ansibleGroupCases, ansibleConnectionCases, ansiblePatternCases,
		ansibleINICases, ansibleYAMLCases, ansibleJSONCases} {
		for _, c := range cases {
			f.Add(c.text)
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		l, err := Read(strings.NewReader(text))
		if err != nil || !strings.Contains(l.Format, "Ansible") {
			return
		}
		for _, s := range l.Servers {
			if err := (awa.Node{ID: 1, Name: s.Name, Host: s.Host, Port: 1, Labels: s.Labels}).Check(); err != nil {
				t.Error(err)
			}
			label, labeled := s.Labels["group"]
			if labeled && !slices.Contains(s.Groups, label) {
				t.Errorf("%s has the label %q, but the groups %q", s.Name, label, s.Groups)
			}
			if !slices.IsSorted(s.Groups) || slices.ContainsFunc(s.Groups, isBuiltInGroup) {
				t.Errorf("%s has the groups %q", s.Name, s.Groups)
			}
		}
	})
}
