package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"are-we-alive/agent/cli/term"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
)

// pathCmd is awa-agent path.
type pathCmd struct {
	Accept pathAcceptCmd `cmd:"" help:"Accept paths between agents as closed, until they work again."`
}

// pathAcceptCmd is awa-agent path accept.
type pathAcceptCmd struct {
	target
	Names []string `arg:"" optional:"" name:"name" help:"A node, then the nodes at the other end of its closed paths."`
	All   bool     `help:"Accept all paths that are broken now."`
}

// acceptedPaths is the result of awa-agent path accept.
type acceptedPaths struct {
	Change uint64      `json:"id,omitempty"` // of the last edit; 0 if all paths were accepted already
	Paths  [][2]string `json:"paths"`
	// NeverWorked are the paths that --all has left out.
	NeverWorked [][2]string `json:"never_worked,omitempty"`
}

// Run accepts the paths.
func (c *pathAcceptCmd) Run(ctx context.Context, std term.Streams) error {
	if c.All == (len(c.Names) > 0) || len(c.Names) == 1 {
		return usageError{errors.New("name both ends of a path, as in awa-agent path accept app1 db1, or give only --all")}
	}
	result, err := ask(ctx, c.askFlags, awa.RoleMember, c.accept)
	switch {
	case err != nil:
		return err
	case c.Output == "json":
		return term.PrintJSON(std.Out, result)
	}
	return result.print(std.Out)
}

// print prints the result for people.
func (r acceptedPaths) print(w io.Writer) (err error) {
	var lines []string
	for _, ends := range r.Paths {
		lines = append(lines, fmt.Sprintf("The path between %s and %s is accepted as closed.", ends[0], ends[1]))
	}
	if len(r.Paths) == 0 {
		lines = append(lines, "No path is broken: nothing was changed.")
	} else {
		lines = append(lines, "Once a path works again, it is watched again.")
	}
	if len(r.NeverWorked) > 0 {
		count := words.Count(len(r.NeverWorked), "path")
		lines = append(lines, "", "Left out: "+count+" that never worked. If that is on purpose, run:")
		lines = append(lines, acceptCommands(r.NeverWorked)...)
	}
	for _, line := range lines {
		err = cmp.Or(err, term.Printf(w, "%s\n", line))
	}
	return err
}

// acceptCommands returns few commands that accept some paths. Each begins with the node that has the most of them.
func acceptCommands(paths [][2]string) (commands []string) {
	for len(paths) > 0 {
		others := map[string][]string{}
		for _, ends := range paths {
			others[ends[0]] = append(others[ends[0]], ends[1])
			others[ends[1]] = append(others[ends[1]], ends[0])
		}
		hasFewer := func(a, b string) int { return cmp.Compare(len(others[a]), len(others[b])) }
		node := slices.MaxFunc(slices.Sorted(maps.Keys(others)), hasFewer)
		commands = append(commands, diagnosis.AcceptCommand(node, others[node]))
		paths = slices.DeleteFunc(slices.Clone(paths), func(ends [2]string) bool { return slices.Contains(ends[:], node) })
	}
	return commands
}

// accept adds the paths to the closed paths of their ends. It checks all paths before its first edit.
func (c *pathAcceptCmd) accept(ctx context.Context, client *api.Client, addr string) (acceptedPaths, error) {
	result := acceptedPaths{Paths: [][2]string{}}
	st, err := client.ClusterStatus(ctx, addr, false)
	if err != nil {
		return result, err
	}
	set, err := client.Nodes(ctx, addr)
	if err != nil {
		return result, err
	}
	addAnswersOfWitnesses(ctx, client, st)
	if c.All {
		_, neverWorked := failingPaths(st)
		result.NeverWorked = namesOfPaths(neverWorked)
	}
	paths, err := c.selectPaths(st)
	if err != nil {
		return result, err
	}
	closed := map[uint64][]uint64{} // the ids of the nodes that each node doesn't reach
	result.Paths = append(result.Paths, namesOfPaths(paths)...)
	for _, p := range paths {
		for i, from := range p {
			if to := p[1-i]; !isKnownToReach(from, to) {
				closed[from.Node.ID] = append(closed[from.Node.ID], to.Node.ID)
			}
		}
	}
	var editor nodeEditor
	for _, n := range set.Nodes {
		if closed[n.ID] == nil {
			continue
		}
		edited, err := editor.edit(ctx, client, addr, n, awa.Update, func(old awa.Node, fields map[string]any) error {
			ids := slices.Concat(old.ClosedPaths(), closed[n.ID])
			slices.Sort(ids)
			fields[awa.KeyClosedPaths] = slices.Compact(ids)
			return nil
		})
		if err != nil {
			return result, fmt.Errorf("accept the paths of %s: %w", n.Name, err)
		}
		result.Change = max(result.Change, edited.change)
	}
	return result, nil
}

// selectPaths returns the ends of the paths that the command names.
func (c *pathAcceptCmd) selectPaths(st awa.ClusterStatus) (paths [][2]*awa.NodeStatus, err error) {
	if c.All {
		paths, _ = failingPaths(st)
		return paths, nil
	}
	nodes := map[string]*awa.NodeStatus{}
	for i := range st.Nodes {
		nodes[st.Nodes[i].Node.Key()] = &st.Nodes[i]
	}
	for _, name := range c.Names {
		n := nodes[awa.NameKey(name)]
		if n == nil {
			return nil, fmt.Errorf("%q is not on the node list: to see the names, run awa-agent node list%s", words.Clip(name),
				suggestNames(c.Names, st.Nodes, func(n awa.NodeStatus) string { return n.Node.Name }))
		}
		if err := checkPathEnd(n); err != nil {
			return nil, err
		}
	}
	first := nodes[awa.NameKey(c.Names[0])]
	for _, name := range c.Names[1:] {
		path := [2]*awa.NodeStatus{first, nodes[awa.NameKey(name)]}
		switch {
		case path[0] == path[1]:
			return nil, usageError{fmt.Errorf("%s is both ends of a path: name two different nodes", name)}
		case isKnownToReach(path[0], path[1]) && isKnownToReach(path[1], path[0]):
			return nil, fmt.Errorf("the path between %s and %s works: accept it after you have closed it",
				first.Node.Name, path[1].Node.Name)
		case !slices.Contains(paths, path):
			paths = append(paths, path)
		}
	}
	return paths, nil
}

func namesOfPaths(paths [][2]*awa.NodeStatus) (names [][2]string) {
	for _, p := range paths {
		names = append(names, [2]string{p[0].Node.Name, p[1].Node.Name})
	}
	return names
}

// checkPathEnd returns an error unless n is an agent that other agents ping.
func checkPathEnd(n *awa.NodeStatus) error {
	switch {
	case n.Node.IsOutboundOnly():
		return fmt.Errorf("%s is outbound-only, so none of its paths needs to be accepted", n.Node.Name)
	case n.Node.Kind() != awa.KindAgent:
		return fmt.Errorf("%s has no agent: to limit the agents that watch it, use awa-agent node set %[1]s --from KEY=VALUE",
			n.Node.Name)
	}
	return nil
}

// isKnownToReach reports whether an agent's ping answer shows that it reaches a node.
func isKnownToReach(from, to *awa.NodeStatus) bool {
	if from.Self == nil || from.Self.NotOnline() == nil {
		return false
	}
	return !slices.Contains(from.Self.NotOnline(), to.Node.ID)
}
