package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/alecthomas/kong"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// defaultTCPPort is the default port of a node without an agent: most servers and switches run SSH.
const defaultTCPPort = "22"

// tcpFlag is --tcp, or --tcp=PORTS.
type tcpFlag struct {
	set   bool
	ports string
}

// IsBool implements kong.BoolMapperValue: the flag needs no value.
func (*tcpFlag) IsBool() bool { return true }

// Decode implements kong.MapperValue.
func (f *tcpFlag) Decode(ctx *kong.DecodeContext) error {
	f.set = true
	if ctx.Scan.Peek().Type == kong.FlagValueToken {
		f.ports = ctx.Scan.Pop().String()
	}
	return nil
}

// setPorts parses the ports in text and sets the edit fields for a node without an agent.
func setPorts(fields map[string]any, text string) error {
	ports, err := awa.ParsePorts(text)
	if err != nil {
		return usageError{err}
	}
	fields["port"], fields[awa.KeyTCP] = ports[0], ports
	return nil
}

// portsOf returns the port of n, or all its ports if it has no agent.
func portsOf(n awa.Node) string { return cmp.Or(awa.PortsText(n.TCP()), n.Port.String()) }

// mysqlPort is the port of MariaDB and MySQL. An overloaded agent sometimes completes a probe's handshake. The database
// counts those connections, and blocks the agent's server at max_connect_errors.
const mysqlPort awa.Port = 3306

// warnOfMySQLPort prints one warning if any of the nodes is watched by mysqlPort.
func warnOfMySQLPort(std streams, nodes ...awa.Node) {
	var names []string
	for _, n := range nodes {
		if slices.Contains(n.TCP(), mysqlPort) {
			names = append(names, n.Name)
		}
	}
	if len(names) == 0 {
		return
	}
	subject := names[0]
	if len(names) > 1 {
		subject = fmt.Sprintf("%d nodes (%s)", len(names), words.Some(names))
	}
	fmt.Fprintf(std.err, "Warning: MariaDB and MySQL can block servers that keep probing port %d, "+
		"so give %s another port instead, such as %s.\n", mysqlPort, subject, defaultTCPPort)
}

// namesPerCall is how many node names fit in a request header.
const namesPerCall = 100

// requireTCP fails if an online agent is too old for nodes without an agent, and would report them as dead.
func requireTCP(ctx context.Context, client *api.Client, addr string) error {
	set, err := client.Nodes(ctx, addr)
	if err != nil {
		return err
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
		if n.Verdict == awa.Online && n.Self != nil && !n.Self.TCP {
			old = append(old, n.Node.Name)
		}
	}
	if len(old) > 0 {
		return fmt.Errorf("%s would report a node without an agent as dead, so nothing was changed: upgrade "+
			"awa-agent first",
			words.Some(old))
	}
	return err
}
