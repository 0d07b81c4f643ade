package cli

import (
	"fmt"
	"slices"

	"github.com/alecthomas/kong"

	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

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
	fmt.Fprintf(std.err, "Warning: MariaDB and MySQL can block servers that keep probing port %d, "+
		"so give %s another port instead, such as %s.\n", mysqlPort, words.SomeNodes(names), nodeedit.DefaultTCPPort)
}
