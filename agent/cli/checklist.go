package cli

import (
	"cmp"
	"context"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"are-we-alive/agent/admin/localchecks"
	"are-we-alive/agent/checks"
	"are-we-alive/agent/cli/term"
	"are-we-alive/agent/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/words"
)

// checkListCmd is awa-agent check list.
type checkListCmd struct {
	target
	checksFile
}

// checkList is the result of awa-agent check list.
type checkList struct {
	Checks  []listedCheck `json:"checks"`
	Unknown []string      `json:"unknown,omitempty"` // the servers whose checks are unknown
	// Local has the checks in this server's configuration by name, if this user can read it.
	Local map[string]checks.Entry `json:"local,omitempty"`

	agents int
}

// listedCheck is the checks that have one name.
type listedCheck struct {
	Name    string          `json:"name"`
	Servers []checkedServer `json:"servers"`
}

// checkedServer is a check's result on one server.
type checkedServer struct {
	Name  string         `json:"name"`
	State awa.CheckState `json:"state"`
	Text  string         `json:"text,omitempty"`
}

// Run lists the checks.
func (c *checkListCmd) Run(ctx context.Context, std term.Streams) error {
	loaded, err := config.Load(c.Config)
	if err != nil && c.Config != "" { // this server needs no configuration to ask an agent
		return usageError{err}
	}
	status, err := c.status(ctx, false)
	if err != nil {
		return err
	}
	list := newCheckList(status)
	_, text, _, _ := conf.ReadAgentText(loaded.File.Path) // empty if this user can't read it
	list.Local = localchecks.Entries(text)
	if c.Output == "json" {
		return term.PrintJSON(std.Out, list)
	}
	return list.print(std.Out, loaded.Daemon().Name)
}

func newCheckList(status awa.ClusterStatus) checkList {
	list := checkList{Checks: []listedCheck{}}
	byName := map[string][]checkedServer{}
	for _, n := range status.Nodes {
		if n.Node.UID == "" {
			continue
		}
		list.agents++
		if n.Checks == nil && (n.Verdict != awa.Online || n.Self == nil) {
			list.Unknown = append(list.Unknown, n.Node.Name)
		}
		for _, c := range n.Checks {
			byName[c.Name] = append(byName[c.Name], checkedServer{Name: n.Node.Name, State: c.State, Text: c.Text})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		list.Checks = append(list.Checks, listedCheck{Name: name, Servers: byName[name]})
	}
	return list
}

// print prints the list for people. own is the name of this server.
func (l checkList) print(w io.Writer, own string) (err error) {
	var notes []string
	if len(l.Checks) > 0 {
		err = term.PrintTable(w, "Check\tState\tServers", l.rows(), func(row []string) []string { return row })
	} else {
		notes = append(notes, "No local check was found. To add one, run: "+advised("awa-agent check add NAME COMMAND"))
	}
	if len(l.Unknown) > 0 {
		notes = append(notes, "This server can't see the checks of "+words.Names(l.Unknown, serversRoom)+".")
	}
	err = cmp.Or(err, term.PrintWrapped(w, notes...))
	if len(l.Local) > 0 {
		term.Printf(w, "\nThe configuration of %s has these, as arguments of check add:\n", own)
	}
	for _, name := range slices.Sorted(maps.Keys(l.Local)) {
		args := addArguments(name, l.Local[name])
		if term.Printable(args) != args { // with escapes, it would be another command
			args = "# " + name + " has control characters: see awa-agent check list -o json"
		}
		err = cmp.Or(err, term.Printf(w, "  %s\n", args))
	}
	return err
}

// rows returns a row for each check and state, with failures first. The names of the servers fill the rest of a line.
func (l checkList) rows() (rows [][]string) {
	nameWidth := len("Check")
	for _, c := range l.Checks {
		nameWidth = max(nameWidth, len(c.Name))
	}
	room := words.PageWidth - nameWidth - len("  critical  ")
	rank := func(s awa.CheckState) int { return slices.Index([]awa.CheckState{awa.CheckPending, awa.CheckOK}, s) }
	failuresFirst := func(a, b awa.CheckState) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a, b)) }
	for _, c := range l.Checks {
		byState := map[awa.CheckState][]string{}
		for _, s := range c.Servers {
			byState[s.State] = append(byState[s.State], s.Name)
		}
		for _, state := range slices.SortedFunc(maps.Keys(byState), failuresFirst) {
			servers := words.Names(byState[state], room)
			if len(byState[state]) == l.agents && l.agents > words.Few {
				servers = "all " + words.Count(l.agents, "server")
			}
			rows = append(rows, []string{c.Name, string(state), servers})
		}
	}
	return rows
}

// addArguments returns the arguments of check add that make a check, quoted for a shell.
func addArguments(name string, entry checks.Entry) string {
	args := []string{name}
	if entry.Interval != "" {
		args = append(args, "--interval", entry.Interval)
	}
	if entry.Timeout != "" {
		args = append(args, "--timeout", entry.Timeout)
	}
	if entry.Attempts != nil {
		args = append(args, "--attempts", strconv.Itoa(*entry.Attempts))
	}
	if entry.Args == nil {
		args = append(args, entry.Command)
	} else {
		args = append(append(args, "--"), entry.Args...)
	}
	for i := range args {
		args[i] = words.ShellWord(args[i])
	}
	return strings.Join(args, " ")
}
