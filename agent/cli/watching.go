package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// watching is what a command line says about how a node without an agent is watched.
type watching struct {
	tcp, ping bool
	hasPort   bool
	from      fromFlag
}

// errFromNeedsKind is the refusal of --from for a node that is meant to have an agent.
var errFromNeedsKind = usageError{errors.New("--from is for nodes without an agent: add --tcp or --ping")}

// check returns an error if the flags contradict each other, or an agent is too old for them.
func (w watching) check(ctx context.Context, agent askFlags) error {
	switch {
	case w.ping && w.tcp:
		return usageError{errors.New("--ping and --tcp can't be combined: give one of them")}
	case w.ping && w.hasPort:
		return usageError{errors.New("--ping uses no port: leave out the port or --ping")}
	}
	if err := w.from.check(); err != nil {
		return usageError{err}
	}
	if !w.tcp && !w.ping && !w.from.setsLabel() {
		return nil
	}
	return agent.read(ctx, w.requireSupport)
}

// namesPerCall is how many node names fit in a request header.
const namesPerCall = 100

// requireSupport fails if an online agent is too old for the flags, and would report living nodes as dead.
func (w watching) requireSupport(ctx context.Context, client *api.Client, addr string) error {
	old, err := w.olderAgents(ctx, client, addr)
	if len(old) > 0 {
		return fmt.Errorf("%s would %s, so nothing was changed: upgrade awa-agent first", words.Some(old), w.mistake())
	}
	return err
}

// olderAgents returns the names of the online agents that are too old for the flags.
func (w watching) olderAgents(ctx context.Context, client *api.Client, addr string) ([]string, error) {
	set, err := client.Nodes(ctx, addr)
	if err != nil {
		return nil, err
	}
	var agents, old []string
	for _, n := range set.Nodes {
		if n.UID != "" {
			agents = append(agents, n.Name)
		}
	}
	if len(agents) > namesPerCall {
		agents = nil // all nodes
	}
	status, err := client.ClusterStatus(ctx, addr, false, agents...)
	for _, n := range status.Nodes {
		if n.Verdict == awa.Online && n.Self != nil && !w.isSupportedBy(n.Self) {
			old = append(old, n.Node.Name)
		}
	}
	return old, err
}

// isSupportedBy reports whether an agent's version supports the flags.
func (w watching) isSupportedBy(agent *awa.Self) bool {
	if w.ping || w.from.setsLabel() {
		return agent.Knows(awa.KindPing) // --from came with the same version
	}
	return agent.Knows(awa.KindTCP)
}

// mistake says what an agent does that doesn't support the flags.
func (w watching) mistake() string {
	switch {
	case w.ping:
		return "report a ping node as dead"
	case w.from.setsLabel():
		return "ignore --from"
	}
	return "report a node without an agent as dead"
}

// setPorts is like setTCP, for ports as they are typed.
func setPorts(fields map[string]any, old awa.Node, text string) error {
	ports, err := awa.ParsePorts(text)
	if err != nil {
		return usageError{err}
	}
	setTCP(fields, old, ports)
	return nil
}

// setTCP sets the edit fields that make old a node that is watched by ports. old is zero for a new node.
func setTCP(fields map[string]any, old awa.Node, ports []awa.Port) {
	fields["port"] = ports[0]
	setKind(fields, old, awa.KindTCP, ports)
}

// setPing sets the edit fields that make old a ping node. Its port is unused, but every node must have one.
func setPing(fields map[string]any, old awa.Node) {
	fields["port"] = awa.DefaultPort
	setKind(fields, old, awa.KindPing, true)
}

// setKind sets the edit field that marks a kind to value, and removes the marks of other kinds from old.
func setKind(fields map[string]any, old awa.Node, kind awa.NodeKind, value any) {
	for _, key := range awa.KindKeys() {
		removeKey(fields, old, key)
	}
	fields[kind.Key()] = value
}

// removeKey sets the edit field that removes a key, if the node old has it.
func removeKey(fields map[string]any, old awa.Node, key string) {
	if _, has := old.Extra[key]; has {
		fields[key] = nil
	}
}

// portsOf returns the Port column of n: its agent's port, the ports by which it is watched, or else its kind.
func portsOf(n awa.Node) string {
	if !n.Kind().UsesPort() {
		return string(n.Kind())
	}
	return cmp.Or(awa.PortsText(n.TCP()), n.Port.String())
}
