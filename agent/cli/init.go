package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
)

// initCmd is awa-agent init.
type initCmd struct {
	MyHost   string `placeholder:"HOST" help:"${help_set_my_host}"`
	ShowJoin bool   `help:"Only print the line that other servers join with."`
}

// Help returns the long description for --help.
func (c *initCmd) Help() string {
	return "Run this as root on the first server. It creates the cluster key and the configuration, starts the " +
		"service, and prints the command for the other servers. Existing files are kept. That command contains the " +
		"cluster key, so keep it secret."
}

// Run sets up the first server.
func (c *initCmd) Run(ctx context.Context, std streams) error { return c.run(ctx, std, thisServer()) }

func (c *initCmd) run(ctx context.Context, std streams, s *setup) error {
	if !s.root {
		return usageError{errors.New("awa-agent init needs root: run it with sudo: sudo awa-agent init")}
	}
	if err := s.read(c.MyHost); err != nil {
		return usageError{err}
	}
	if c.ShowJoin {
		if s.keys == nil {
			return usageError{fmt.Errorf("%s has no cluster key yet: set it up with awa-agent init", s.host)}
		}
		return printf(std.out, "%s\n", s.joinLine())
	}
	cluster, err := s.cluster(ctx)
	if err != nil {
		return err
	}
	keys := s.keys
	if keys == nil {
		keys = []trust.Key{trust.NewKey()}
	}
	if cluster == "" { // an agent with a node list needs neither "first" nor "join"
		if s.file.Has("join") && !s.file.Has("first") { // would start a second cluster if those agents are down
			return usageError{fmt.Errorf("%s makes this server join a cluster: to start a new cluster, remove join from it",
				s.configFile)}
		}
		s.wanted = append(s.wanted, setting{"first", "true"})
	}
	changed, err := s.write(std.out, keys)
	if err != nil {
		return err
	}
	return s.bringUp(ctx, std, changed, s.own,
		"\nOn every other server, install the package and run as root:\n"+s.joinLine()+"\n")
}

// joinLine returns the command that other servers run to join. It contains the cluster key.
func (s *setup) joinLine() string {
	at := s.host
	if s.port != awa.DefaultPort {
		at = awa.Addr(s.host, s.port)
	}
	return strings.Join([]string{"awa-agent join", at, tokenOf(s.keys)}, " ")
}
