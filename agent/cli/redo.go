package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/agent/list/backup"
	"are-we-alive/pkg/awa"
)

// redo prints the commands that repeat the changes in a file. An agent saves changes there that only it had.
func (c *changesCmd) redo(ctx context.Context, std streams) error {
	saved, err := backup.ReadSaved(c.File)
	if errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w: run the command with sudo", err)
	}
	if err != nil {
		return err
	}
	list := replayed{nodes: map[uint64]awa.Node{}} // as it was before the saved changes, to supply the nodes' names
	if saved.After > 0 {
		before, err := c.replay(ctx, std, saved.After, func(doneChange) error { return nil })
		if err != nil {
			return err
		}
		if before.cluster == saved.Cluster && before.state == saved.After {
			list = before
		}
	}
	var text bytes.Buffer
	for _, ch := range saved.Changes {
		d, err := list.apply(ch)
		if err != nil {
			return err
		}
		if c.Output == "json" {
			printJSONLine(&text, d)
			continue
		}
		printf(&text, "\n# %s %s: %s (%s)\n", localTime(d.At), string(d.Action), d.text(), d.By)
		for _, line := range d.commands(time.Now()) {
			printf(&text, "%s\n", line)
		}
	}
	if c.Output == "json" {
		_, err = text.WriteTo(std.out)
		return err
	}
	return printf(std.out, "# Changes that only one agent had (%s). Run the commands that you still want.\n%s"+
		"\n# Then remove the file:\n# sudo rm %s\n", saved.Why, &text, awa.ShellWord(c.File))
}

// commands returns the commands that repeat the change, or a comment that says why there are none.
func (d doneChange) commands(now time.Time) (lines []string) {
	add := func(words ...string) {
		for i := range words {
			words[i] = awa.ShellWord(words[i])
		}
		lines = append(lines, "awa-agent "+strings.Join(words, " "))
	}
	if strings.HasPrefix(d.By, "agent ") {
		return []string{"# Its agent does that automatically."}
	}
	if d.ClusterName != "" {
		add("cluster", "name", d.ClusterName)
	}
	switch {
	case d.After == nil && d.Before == nil:
		return append(lines, fmt.Sprintf("# The name of node %d is not known.", d.Node))
	case d.After == nil:
		add("node", "remove", d.Before.Name)
		return lines
	case d.Before == nil:
		n := *d.After
		words := []string{"node", "add", n.Name, n.Host}
		if n.Kind().UsesPort() {
			words = append(words, nodeedit.PortsOf(n))
		}
		add(append(words, sharedFlags(awa.Node{}, n)...)...)
		// node add can't set these.
		n.Ephemeral = ""
		n.Maintenance = ""
		n.Reason = ""
		d.Before = &n
	}
	if flags := setFlags(*d.Before, *d.After); flags != nil {
		add(append([]string{"node", "set", d.Before.Name}, flags...)...)
	}
	if flags := maintainFlags(*d.Before, *d.After, now); flags != nil {
		add(append([]string{"node", "maintain", d.After.Name}, flags...)...)
	}
	return lines
}

// setFlags returns the flags of awa-agent node set that turn before into after.
func setFlags(before, after awa.Node) (flags []string) {
	add := func(flag, from, to string) {
		if from != to {
			flags = append(flags, flag, cmp.Or(to, "never"))
		}
	}
	add("--name", before.Name, after.Name)
	add("--host", before.Host, after.Host)
	if after.Kind().UsesPort() {
		add("--port", nodeedit.PortsOf(before), nodeedit.PortsOf(after))
	}
	if !after.EphemeralConfigured() {
		add("--ephemeral", before.Ephemeral, after.Ephemeral)
	}
	return append(flags, sharedFlags(before, after)...)
}

// sharedFlags returns the flags of both node add and node set that turn before into after. It omits configured labels.
func sharedFlags(before, after awa.Node) (flags []string) {
	if after.Kind() != before.Kind() && after.Kind() != awa.KindAgent {
		flags = append(flags, "--"+string(after.Kind()))
	}
	for _, label := range labelChanges(before.From(), after.From()) {
		flags = append(flags, "--from", label)
	}
	for _, label := range labelChanges(before.Labels, after.Labels) {
		key, _, _ := strings.Cut(label, "=")
		owner := after
		if _, has := after.Labels[key]; !has {
			owner = before
		}
		if !owner.LabelConfigured(key) {
			flags = append(flags, "--label", label)
		}
	}
	return flags
}

// labelChanges returns K=V for each new or changed label, and then K= for each removed one.
func labelChanges(before, after map[string]string) (changes []string) {
	for _, key := range slices.Sorted(maps.Keys(after)) {
		if value, had := before[key]; !had || value != after[key] {
			changes = append(changes, key+"="+after[key])
		}
	}
	for _, key := range slices.Sorted(maps.Keys(before)) {
		if _, has := after[key]; !has {
			changes = append(changes, key+"=")
		}
	}
	return changes
}

// maintainFlags returns the flags of awa-agent node maintain that turn before into after, or nil if the maintenance is
// the same or has expired.
func maintainFlags(before, after awa.Node, now time.Time) []string {
	end, err := time.Parse(time.RFC3339, after.Maintenance)
	switch {
	case before.Maintenance == after.Maintenance && before.Reason == after.Reason:
		return nil
	case after.Maintenance == "":
		return []string{"--off"}
	case err != nil || !after.InMaintenance(now):
		return nil
	}
	flags := []string{"--until-online"}
	if _, open := after.UntilOnline(); !open {
		flags = []string{"--for", (end.Sub(now) + time.Second).Truncate(time.Second).String()}
	}
	if after.Reason != "" {
		flags = append(flags, "--reason", after.Reason)
	}
	return flags
}
