package cli

import (
	"context"
	"strings"

	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// warnOfFrom prints a warning if the flags were given, and no agent has the labels that the edited node n asks for.
func warnOfFrom(ctx context.Context, f nodeedit.From, agent askFlags, std streams, n awa.Node) {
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
			"awa-agent node set AGENT %s\n", u.LabelsText(), words.SomeNodes(names), labelArguments(u.From))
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
