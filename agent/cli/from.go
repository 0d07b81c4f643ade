package cli

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// fromFlag is --from K=V, which can be repeated. K= removes a label. It is not a map, which would silently keep only the
// last of "--from site=a --from site=b".
type fromFlag []string

// check returns an error unless the flags are valid labels, with one value for each key.
func (f fromFlag) check() error {
	labels := map[string]string{}
	for _, label := range f {
		key, value, ok := strings.Cut(label, "=")
		if !ok {
			return fmt.Errorf("--from %q is not a label: give a label of the agents, such as site=b", awa.Clip(label))
		}
		if earlier, seen := labels[key]; seen && earlier != value {
			return fmt.Errorf("--from has two values for %s, but an agent must match all labels: give one", awa.Clip(key))
		}
		labels[key] = value
	}
	if err := awa.CheckLabels(labels); err != nil {
		return fmt.Errorf("--from: %w", err)
	}
	return nil
}

// applyTo returns a copy of labels with the flags applied.
func (f fromFlag) applyTo(labels map[string]string) map[string]string {
	result := map[string]string{}
	maps.Copy(result, labels)
	for _, label := range f {
		key, value, _ := strings.Cut(label, "=")
		result[key] = value
		if value == "" {
			delete(result, key)
		}
	}
	return result
}

// setsLabel reports whether the flags do more than remove labels.
func (f fromFlag) setsLabel() bool { return len(f.applyTo(nil)) > 0 }

// firstRemoval returns the first flag of the form K=, or "" if there is none.
func (f fromFlag) firstRemoval() string {
	for _, label := range f {
		if _, value, ok := strings.Cut(label, "="); ok && value == "" {
			return label
		}
	}
	return ""
}

// setFields sets the edit field that applies the flags to the node old, which is zero for a new node.
func (f fromFlag) setFields(fields map[string]any, old awa.Node) {
	if labels := f.applyTo(old.From()); len(labels) > 0 {
		fields[awa.KeyFrom] = labels
	} else if len(f) > 0 {
		removeKey(fields, old, awa.KeyFrom)
	}
}

// warn prints a warning if the flags were given, and no agent has the labels that the edited node n asks for.
func (f fromFlag) warn(ctx context.Context, agent askFlags, std streams, n awa.Node) {
	if len(f) == 0 {
		return
	}
	if list, err := agent.nodes(ctx, awa.RoleCheck); err == nil { // the edit succeeded regardless
		warnOfNoWatcher(std, list, n)
	}
}

// warnOfNoWatcher prints a warning for each set of labels that edited nodes ask for, and no agent in list has.
func warnOfNoWatcher(std streams, list []awa.Node, edited ...awa.Node) {
	for _, u := range awa.FindUnwatched(list, edited) {
		names := make([]string, len(u.Nodes))
		for i, n := range u.Nodes {
			names[i] = n.Name
		}
		printf(std.err, "Warning: no agent has %s, so %s won't be checked. To label an agent, run "+
			"awa-agent node set AGENT %s\n", u.LabelsText(), someNodes(names), labelArguments(u.From))
	}
}

// labelArguments returns the --label flags that set labels, quoted for a shell.
func labelArguments(labels map[string]string) string {
	var flags []string
	for _, label := range words.Labels(labels) {
		flags = append(flags, "--label", awa.ShellWord(label))
	}
	return strings.Join(flags, " ")
}

// fromNote returns the remark on the agents that watch n, with a leading space, or "" if all agents do.
func fromNote(n awa.Node) string {
	if labels := n.From(); labels != nil {
		return " (watched from " + labelText(labels) + ")"
	}
	return ""
}
