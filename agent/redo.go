package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/command"
	"are-we-alive/pkg/store"
)

// redo prints the commands that repeat the changes in a file. An agent saves changes there that only it had.
func (c *changesCmd) redo(ctx context.Context, std streams) error {
	saved, err := store.ReadSaved(c.File)
	if errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w: run the command with sudo", err)
	}
	if err != nil {
		return err
	}
	list, err := c.listBefore(ctx, saved)
	if err != nil {
		return err
	}
	if c.Output != "json" {
		fmt.Fprintf(std.out, "# Changes that only one agent had (%s). Run the commands that you still want.\n",
			printable(saved.Why))
	}
	for _, ch := range saved.Changes {
		d, err := list.apply(ch)
		if err != nil {
			return err
		}
		if c.Output == "json" {
			err = c.print(std, d)
		} else {
			_, err = fmt.Fprintf(std.out, "\n# %s %s: %s (%s)\n%s", printable(localTime(d.At)), d.Action, printable(d.text()),
				printable(d.By), escape(d.commands(time.Now()), "\n"))
		}
		if err != nil {
			return err
		}
	}
	if c.Output != "json" {
		_, err = fmt.Fprintf(std.out, "\n# Then remove the file:\n# sudo rm %s\n", printable(command.Quote(c.File)))
	}
	return err
}

// listBefore fetches the node list as it was before the saved changes, to supply the names of the changed nodes. It
// returns an empty list if the agent belongs to another cluster or lacks those earlier changes.
func (c *changesCmd) listBefore(ctx context.Context, saved store.Saved) (replayed, error) {
	list := replayed{nodes: map[uint64]awa.Node{}}
	for at := uint64(0); at < saved.After; {
		set, err := c.page(ctx, at)
		if err != nil {
			return list, err
		}
		if set.Cluster != saved.Cluster || len(set.Changes) == 0 {
			return replayed{nodes: map[uint64]awa.Node{}}, nil
		}
		for _, ch := range set.Changes {
			if at = ch.ID; at > saved.After {
				break
			}
			if _, err := list.apply(ch); err != nil {
				return list, err
			}
		}
	}
	return list, nil
}

// commands returns the commands that repeat the change, one per line.
func (d doneChange) commands(now time.Time) string {
	if strings.HasPrefix(d.By, "agent ") {
		return "# Its agent does that by itself.\n"
	}
	var all strings.Builder
	line := func(words ...string) { all.WriteString("awa-agent " + strings.Join(words, " ") + "\n") }
	if d.ClusterName != "" {
		line("cluster", "name", command.Quote(d.ClusterName))
	}
	switch {
	case d.After == nil && d.Before == nil:
		fmt.Fprintf(&all, "# The name of node %d is not known.\n", d.Node)
	case d.After == nil:
		line("node", "remove", command.Quote(d.Before.Name))
	case d.Before == nil:
		n := *d.After
		line(append([]string{"node", "add", command.Quote(n.Name), command.Quote(n.Host), portsOf(n)},
			sharedFlags(awa.Node{}, n)...)...)
		if n.Ephemeral != "" && !n.EphemeralConfigured() {
			line("node", "set", command.Quote(n.Name), "--ephemeral", command.Quote(n.Ephemeral))
		}
	default:
		if flags := setFlags(*d.Before, *d.After); len(flags) > 0 {
			line(append([]string{"node", "set", command.Quote(d.Before.Name)}, flags...)...)
		}
	}
	if d.After != nil {
		if words := maintainWords(d.Before, *d.After, now); words != nil {
			line(words...)
		}
	}
	return all.String()
}

// setFlags returns the flags of awa-agent node set that turn before into after.
func setFlags(before, after awa.Node) (flags []string) {
	for _, f := range []struct{ flag, from, to string }{
		{"--name", before.Name, after.Name}, {"--host", before.Host, after.Host},
		{"--port", portsOf(before), portsOf(after)}, {"--ephemeral", before.Ephemeral, after.Ephemeral},
	} {
		switch {
		case f.from == f.to || f.flag == "--ephemeral" && after.EphemeralConfigured():
		case f.to == "":
			flags = append(flags, f.flag, "never")
		default:
			flags = append(flags, f.flag, command.Quote(f.to))
		}
	}
	return append(flags, sharedFlags(before, after)...)
}

// sharedFlags returns --tcp and the --label flags that turn before into after. It omits configured labels.
func sharedFlags(before, after awa.Node) (flags []string) {
	if before.TCP() == nil && after.TCP() != nil {
		flags = append(flags, "--tcp")
	}
	for _, key := range slices.Sorted(maps.Keys(after.Labels)) {
		if value, had := before.Labels[key]; !after.LabelConfigured(key) && (!had || value != after.Labels[key]) {
			flags = append(flags, "--label", key+"="+command.Quote(after.Labels[key]))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(before.Labels)) {
		if _, has := after.Labels[key]; !has && !before.LabelConfigured(key) {
			flags = append(flags, "--label", key+"=")
		}
	}
	return flags
}

// maintainWords returns the command that repeats a maintenance change, or nil if there is none or it has expired.
func maintainWords(before *awa.Node, after awa.Node, now time.Time) []string {
	if before == nil {
		before = &awa.Node{}
	}
	if before.Maintenance == after.Maintenance && before.Reason == after.Reason {
		return nil
	}
	if after.Maintenance == "" {
		return []string{"node", "maintain", command.Quote(after.Name), "--off"}
	}
	end, err := time.Parse(time.RFC3339, after.Maintenance)
	if err != nil || !after.InMaintenance(now) {
		return nil
	}
	words := []string{"node", "maintain", command.Quote(after.Name), "--until-online"}
	if _, open := after.UntilOnline(); !open {
		left := (end.Sub(now) + time.Second).Truncate(time.Second)
		words = append(words[:3], "--for", left.String())
	}
	if after.Reason != "" {
		words = append(words, "--reason", command.Quote(after.Reason))
	}
	return words
}
