package importer

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"strings"
	"testing"

	"are-we-alive/agent/admin/inventory"
	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/pkg/alias"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// lookup knows only web2.example.test. For other names, the name server fails.
func lookup(_ context.Context, name string) ([]netip.Addr, error) {
	if name == "web2.example.test" {
		return []netip.Addr{netip.MustParseAddr("127.0.2.2")}, nil
	}
	return nil, &net.DNSError{Name: name, IsTimeout: true}
}

// servers returns a server for each "NAME HOST".
func servers(rows ...string) (all []inventory.Server) {
	for i, row := range rows {
		name, host, _ := strings.Cut(row, " ")
		all = append(all, inventory.Server{Name: name, Host: host, Line: i + 1})
	}
	return all
}

const (
	web1 = "web1 127.0.2.1"
	web2 = "web2 127.0.2.2"
)

// newNodes returns a node list in which the source prod owns web1 and web2. It must never prune the others: stage1 is from
// another source, printer was added by hand, and db1 got an agent after its import.
func newNodes(t *testing.T) *awa.List {
	t.Helper()
	nodes := awa.NewList()
	for _, fields := range []map[string]any{
		{"name": "printer", "host": "127.0.2.8", "port": 631, awa.KeyTCP: []int{631}},
		{"name": "db1", "host": "127.0.2.9", "port": awa.DefaultPort, "uid": awa.NewUID(), awa.KeyImported: "prod"},
	} {
		testaid.NoError(t, apply(nodes, Edit{Action: awa.Create, Fields: fields}))
	}
	importInto(t, nodes, Options{Source: "prod"}, inventory.List{Servers: servers(web1, web2)})
	importInto(t, nodes, Options{Source: "stage"}, inventory.List{Servers: servers("stage1 127.0.2.7")})
	return nodes
}

func apply(nodes *awa.List, e Edit) error {
	parsed, err := nodeedit.Parse(e.Action, e.Fields, e.IfChanged)
	if err != nil {
		return err
	}
	draft := nodes.Draft()
	if _, _, err := draft.DecideParsed(parsed, nodes.State()+1, 1); err != nil {
		return err
	}
	draft.Commit()
	return nil
}

// planFor plans the import of a list from standard input.
func planFor(t *testing.T, nodes *awa.List, flags Options, list inventory.List) (*Plan, error) {
	flags.File = "-"
	return NewPlan(t.Context(), alias.Resolver{Lookup: lookup}, flags, &list, nodes.Nodes())
}

// importInto plans an import and applies its edits.
func importInto(t *testing.T, nodes *awa.List, flags Options, list inventory.List) *Plan {
	t.Helper()
	plan, err := planFor(t, nodes, flags, list)
	testaid.NoError(t, err)
	for _, step := range plan.Edits() {
		testaid.NoError(t, apply(nodes, step.Edit))
	}
	return plan
}

// actions are the steps of a plan, by node name.
type actions map[string]Action

// wantImport checks the steps of an import from prod into newNodes, and that repeating it changes nothing.
func wantImport(t *testing.T, flags Options, list inventory.List, want actions) {
	t.Helper()
	flags.Source = "prod"
	nodes := newNodes(t)
	got := actions{}
	for _, step := range importInto(t, nodes, flags, list).Steps() {
		got[step.Node.Name] = step.What
	}
	if !maps.Equal(got, want) {
		t.Errorf("the plan is %q, want %q", got, want)
	}
	if again := importInto(t, nodes, flags, list).Edits(); len(again) > 0 {
		t.Errorf("a second import makes the edits %+v, want none", again)
	}
}

func TestNewPlan(t *testing.T) {
	for name, test := range map[string]struct {
		flags Options
		row   string
		want  actions
	}{
		"unchanged":                  {row: web1, want: actions{"web1": keep}},
		"a new server":               {row: "web3 127.0.2.3", want: actions{"web3": Add}},
		"a new address":              {row: "web1 127.0.2.3", want: actions{"web1": Change}},
		"a new port":                 {Options{Port: "443"}, web1, actions{"web1": Change}},
		"ping in place of a port":    {Options{Ping: true}, web1, actions{"web1": Change}},
		"the name of an agent":       {row: "db1 127.0.2.3", want: actions{"db1": keepAgent}},
		"a name added by hand":       {row: "printer 127.0.2.3", want: actions{"printer": keepElsewhere}},
		"a name of another source":   {row: "stage1 127.0.2.3", want: actions{"stage1": keepElsewhere}},
		"a namesake at another site": {row: "web2.other.test 127.0.2.3", want: actions{"web2.other.test": Add}},
	} {
		t.Run(name, func(t *testing.T) { wantImport(t, test.flags, inventory.List{Servers: servers(test.row)}, test.want) })
	}
}

func TestNewPlan_prune(t *testing.T) {
	skipping := func(name, host string) inventory.List {
		return inventory.List{Skipped: []inventory.Skipped{{Name: name, Host: host}}}
	}
	for name, test := range map[string]struct {
		list inventory.List // besides web1
		web2 Action
	}{
		"it has left the list":          {inventory.List{}, Remove},
		"another server is skipped":     {skipping("web3", "127.0.2.3"), Remove},
		"its name is skipped":           {skipping("WEB2", ""), keepSkipped},
		"its full name is skipped":      {skipping("web2.example.test", ""), keepSkipped},
		"its address is skipped":        {skipping("", "127.0.2.2"), keepSkipped},
		"an unknown server is skipped":  {skipping("", ""), keepSkipped},
		"its row is left out":           {inventory.List{LeftOut: []string{"web2"}}, keepSkipped},
		"its row has no address":        {inventory.List{NoAddress: servers("web2")}, keepNoAddress},
		"its full name has no address":  {inventory.List{NoAddress: servers("web2.example.test")}, keepNoAddress},
		"it is listed by its full name": {inventory.List{Servers: servers("web2.example.test web2.example.test")}, keep},
		"the name server fails":         {inventory.List{Servers: servers("web2.other.test web2.other.test")}, keepUnsure},
	} {
		t.Run(name, func(t *testing.T) {
			test.list.Servers = append(test.list.Servers, servers(web1)...)
			wantImport(t, Options{Prune: true}, test.list, actions{"web1": keep, "web2": test.web2})
		})
	}
}

func TestNewPlan_refuses(t *testing.T) {
	for name, test := range map[string]struct {
		flags     Options
		row, want string
	}{
		"a wrong port":                 {Options{Port: "ssh"}, web1, "--port"},
		"a wrong host":                 {Options{}, "web3 a/b", "line 1"},
		"pruning by an unrelated pipe": {Options{Prune: true}, "web3 127.0.2.3", "--source"},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := awa.NewList()
			importInto(t, nodes, Options{}, inventory.List{Servers: servers(web1, web2)})
			_, err := planFor(t, nodes, test.flags, inventory.List{Servers: servers(test.row)})
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("the error is %v, want one about %s", err, test.want)
			}
		})
	}
}

func TestPlan_Edits_failIfTheNodeHasChanged(t *testing.T) {
	nodes := newNodes(t)
	plan, err := planFor(t, nodes, Options{Source: "prod", Prune: true}, inventory.List{Servers: servers("web1 127.0.2.3")})
	testaid.NoError(t, err)
	edits := plan.Edits()
	if len(edits) != 2 || edits[0].What != Remove {
		t.Fatalf("the edits are %+v, want a removal and then a change", edits)
	}
	importInto(t, nodes, Options{Source: "prod", Ping: true}, inventory.List{Servers: servers(web1, web2)})
	for _, step := range edits {
		if err := apply(nodes, step.Edit); !errors.Is(err, awa.ErrConflict) {
			t.Errorf("%s %s: the error is %v, want a conflict", step.What, step.Node.Name, err)
		}
	}
}
