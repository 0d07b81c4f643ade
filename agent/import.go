package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/inventory"
	"are-we-alive/pkg/words"
)

// nodeImportCmd is awa-agent node import.
type nodeImportCmd struct {
	askFlags
	File   string   `arg:"" help:"/etc/hosts, an Ansible inventory, CSV, or one name a line; - is standard input."`
	Port   string   `placeholder:"PORT" help:"${help_import_port}"`
	Ping   bool     `help:"${help_import_ping}"`
	From   fromFlag `placeholder:"K=V" sep:"none" help:"${help_import_from}"`
	Prune  bool     `help:"Remove the nodes that were imported from this source and that it lacks now."`
	Source string   `placeholder:"NAME" help:"Name by which --prune knows this list; the file's name by default."`
	Yes    bool     `short:"y" help:"Don't ask."`
}

// importStep is what an import does to one node.
type importStep struct {
	what string   // the Action column
	node awa.Node // after the step, or before a removal
	edit nodeEdit // has no action if the node is kept
}

// Run shows the planned changes, asks for confirmation, and edits the list.
func (c *nodeImportCmd) Run(ctx context.Context, std streams) error {
	list, err := c.readFile(std)
	if err != nil {
		return usageError{err}
	}
	how := watching{tcp: !c.Ping, ping: c.Ping, hasPort: c.Port != "", from: c.From}
	if err := how.check(ctx, c.askFlags); err != nil { // its sweep also brings the list up to date
		return err
	}
	nodes, err := c.nodes(ctx, awa.RoleCheck)
	if err != nil {
		return err
	}
	steps, err := c.plan(list.Servers, nodes)
	if err != nil {
		return usageError{err}
	}
	if err := c.show(std.out, list, steps); err != nil {
		return err
	}
	if steps = slices.DeleteFunc(steps, func(s importStep) bool { return s.edit.action == "" }); len(steps) == 0 {
		return printf(std.out, "The node list is like that already: nothing was changed.\n")
	}
	warnOfMySQLPort(std, addedOrChanged(steps)...)
	warnOfNoWatcher(std, nodes, addedOrChanged(steps)...)
	changes := words.Count(len(steps), "change")
	if err := c.confirm(std, changes); err != nil {
		return err
	}
	for i, s := range steps {
		if _, err := ask(ctx, c.askFlags, awa.RoleMember, s.edit.send); err != nil {
			return fmt.Errorf("%s: %w (%d of %s made: the same command makes the rest)", s.node.Name, err, i, changes)
		}
	}
	return printf(std.out, "Made %s. Next: check_awa\n", changes)
}

// addedOrChanged returns the nodes that the steps add or change.
func addedOrChanged(steps []importStep) (nodes []awa.Node) {
	for _, s := range steps {
		if s.edit.action == awa.Create || s.edit.action == awa.Update {
			nodes = append(nodes, s.node)
		}
	}
	return nodes
}

// readFile reads the list, and prints the lines that can't be read.
func (c *nodeImportCmd) readFile(std streams) (*inventory.List, error) {
	from, name := std.in, "standard input"
	if c.File != "-" {
		file, err := os.Open(c.File)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		from, name = file, c.File
	}
	c.Source = awa.Clip(cmp.Or(c.Source, filepath.Base(name)))
	list, err := inventory.Read(from)
	if err != nil {
		fmt.Fprintf(std.err, "%s: %s\n", printable(name), escape(err.Error(), "\n"))
		return nil, errors.New("nothing was changed: correct the list and try again")
	}
	return list, nil
}

// plan returns the steps that import servers into the list nodes, removals first. It fails if any edit is invalid.
func (c *nodeImportCmd) plan(servers []inventory.Server, nodes []awa.Node) ([]importStep, error) {
	usual, err := awa.ParsePorts(cmp.Or(c.Port, defaultTCPPort))
	if err != nil {
		return nil, fmt.Errorf("--port: %w", err)
	}
	left, total := map[string]awa.Node{}, len(nodes)
	for _, n := range nodes {
		left[n.Key()] = n
	}
	var steps, removals []importStep
	for _, s := range servers {
		old := left[awa.NameKey(s.Name)]
		delete(left, old.Key())
		step, err := c.stepFor(s, old, c.portsFor(s, old, usual))
		if err != nil {
			return nil, fmt.Errorf("line %d: %w; nothing was changed", s.Line, err)
		}
		if steps = append(steps, step); old.ID == 0 {
			total++
		}
	}
	for _, n := range nodes {
		if _, lacks := left[n.Key()]; lacks && c.Prune && n.Imported() == c.Source {
			removals = append(removals, importStep{"remove", n, nodeEdit{awa.Delete, map[string]any{"id": n.ID}, n.Changed}})
		}
	}
	if total -= len(removals); total > awa.MaxNodes {
		return nil, fmt.Errorf("the list would have %d nodes, and at most %d are allowed: nothing was changed", total,
			awa.MaxNodes)
	}
	return append(removals, steps...), nil
}

// portsFor returns the ports by which s is to be watched, or nil for ping. old is the node with the same name, or zero.
// Without --ping and --port, an import keeps ping nodes, and ports that were corrected by hand.
func (c *nodeImportCmd) portsFor(s inventory.Server, old awa.Node, usual []awa.Port) []awa.Port {
	switch {
	case c.Ping, c.Port == "" && old.Kind() == awa.KindPing:
		return nil
	case s.Ports != nil:
		return s.Ports
	case c.Port == "" && old.Kind() == awa.KindTCP:
		return old.TCP()
	}
	return usual
}

// stepFor returns the step for s. old and ports are as in portsFor. Nodes that were not imported from this source are
// left unchanged.
func (c *nodeImportCmd) stepFor(s inventory.Server, old awa.Node, ports []awa.Port) (importStep, error) {
	switch {
	case old.UID != "":
		return importStep{what: "keep: has an agent", node: old}, nil
	case old.ID != 0 && old.Imported() != c.Source:
		return importStep{what: "keep: added elsewhere", node: old}, nil
	}
	labels := map[string]string{}
	maps.Copy(labels, old.Labels)
	maps.Copy(labels, s.Labels)
	fields := map[string]any{"name": s.Name, "host": s.Host, "labels": labels, awa.KeyImported: c.Source}
	if ports == nil {
		setPing(fields, old)
	} else {
		setTCP(fields, old, ports)
	}
	c.From.setFields(fields, old)
	step := importStep{what: "add", edit: nodeEdit{awa.Create, fields, old.Changed}}
	if old.ID != 0 {
		step.what, step.edit.action, step.edit.fields["id"] = "change", awa.Update, old.ID
	}
	parsed, err := step.edit.parse()
	if err == nil && !parsed.Changes(old) {
		step = importStep{what: "keep"}
	}
	step.node = parsed.Node()
	return step, err
}

func (c *nodeImportCmd) show(out io.Writer, list *inventory.List, steps []importStep) error {
	printf(out, "Read %s as %s: %s.\n", c.Source, list.Format, words.Count(len(list.Servers), "server"))
	for _, what := range list.Ignored {
		printf(out, "Ignored %s.\n", what)
	}
	c.explainPing(out, list, steps)
	return table(out, "Action\tName\tHost\tPort\tLabels", steps, func(s importStep) []string {
		note := strings.TrimSpace(labelText(s.node.Labels) + fromNote(s.node))
		return []string{s.what, s.node.Name, s.node.Host, portsOf(s.node), note}
	})
}

// explainPing says why ports are not used: because of --ping, or because nodes are ping nodes already.
func (c *nodeImportCmd) explainPing(out io.Writer, list *inventory.List, steps []importStep) {
	withPorts, kept := 0, 0
	for _, s := range list.Servers {
		if s.Ports != nil {
			withPorts++
		}
	}
	for _, s := range steps {
		if s.edit.action != awa.Delete && s.node.Kind() == awa.KindPing && s.node.Imported() == c.Source {
			kept++
		}
	}
	switch {
	case c.Ping && withPorts > 0:
		printf(out, "Ignored the ports of %s: ping uses none.\n", words.Count(withPorts, "server"))
	case !c.Ping && kept > 0:
		printf(out, "Keeping %s. To watch ports instead, add --port %s.\n", words.Count(kept, "ping node"), defaultTCPPort)
	}
}

// confirm asks at a terminal, unless --yes was given.
func (c *nodeImportCmd) confirm(std streams, changes string) error {
	if c.Yes {
		return nil
	}
	if !isTerminal(std.in) {
		return usageError{fmt.Errorf("nothing was changed: add --yes to make %s", changes)}
	}
	fmt.Fprintf(std.err, "Make %s? [y/N] ", changes)
	answer, _ := bufio.NewReader(std.in).ReadString('\n') // a read error counts as "no"
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer != "y" && answer != "yes" {
		return errors.New("nothing was changed")
	}
	return nil
}
