package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"are-we-alive/agent/admin/setup"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
)

// initCmd is awa-agent init.
type initCmd struct {
	MyHost   string `placeholder:"HOST" xor:"host" help:"${help_set_my_host}"`
	Web      string `placeholder:"ADDR[:PORT]" xor:"web" help:"${help_set_web}"`
	ShowJoin bool   `xor:"web,join" help:"Only print the join command for other servers."`
	Here     bool   `xor:"host,join" help:"${help_here}"`

	OutboundOnly bool `hidden:""` // only to say why it is refused
	identityFlags
}

// identityFlags are the flags of init and join that describe this server's node.
type identityFlags struct {
	MyName string            `placeholder:"NAME" help:"Name of this node. Default: the host name."`
	Label  map[string]string `placeholder:"K=V" mapsep:"none" help:"Label of this node; can be repeated."`
}

// text returns the flags for a shell.
func (f identityFlags) text() string {
	text := flagText("--my-name", f.MyName)
	for _, key := range slices.Sorted(maps.Keys(f.Label)) {
		text += flagText("--label", key+"="+f.Label[key])
	}
	return text
}

// Help returns the long description for --help.
func (c *initCmd) Help() string {
	return "Run this as root on the first server. It creates the cluster key and the configuration, starts the " +
		"service, and prints the command for the other servers. Existing files are kept. That command contains the " +
		"cluster key, so keep it secret."
}

// Run sets up the first server.
func (c *initCmd) Run(ctx context.Context, std streams) error {
	return c.run(ctx, std, thisServer(std))
}

func (c *initCmd) run(ctx context.Context, std streams, s *setup.Server) error {
	if c.OutboundOnly {
		return usageError{setup.ErrOutboundFirst}
	}
	if c.Here {
		return c.runHere(ctx, s)
	}
	if !s.Root {
		return usageError{c.needsRoot()}
	}
	if err := s.Read(c.MyHost); err != nil {
		return usageError{err}
	}
	if c.ShowJoin {
		line, err := s.JoinLine(ctx)
		if err != nil {
			return usageError{err}
		}
		return printf(std.out, "%s\n", line)
	}
	if err := cmp.Or(s.SetName(c.MyName), s.SetLabels(c.Label), s.SetWeb(c.Web)); err != nil {
		return usageError{err}
	}
	err := s.Init(ctx)
	if errors.Is(err, setup.ErrJoins) || errors.Is(err, setup.ErrOutboundFirst) {
		return usageError{err}
	}
	return err
}

// runHere sets up and starts the agent of the working directory.
func (c *initCmd) runHere(ctx context.Context, s *setup.Server) error {
	if err := s.ReadHere(); err != nil {
		return usageError{err}
	}
	if err := cmp.Or(s.SetName(c.MyName), s.SetLabels(c.Label), s.SetWeb(c.Web)); err != nil {
		return usageError{err}
	}
	return s.InitHere(ctx)
}

// needsRoot returns the error for a user without root. Its commands keep the flags that the user gave.
func (c *initCmd) needsRoot() error {
	withSudo := "awa-agent init needs root: run it with sudo: sudo " + conf.Program("awa-agent") + " init" +
		flagText("--my-host", c.MyHost)
	if c.ShowJoin {
		return errors.New(withSudo + " --show-join")
	}
	flags := c.text() + flagText("--web", c.Web)
	return fmt.Errorf("%s%s\nTo watch servers from this directory without root, run: %s%[2]s", withSudo, flags,
		conf.StartHere())
}

// flagText returns a space and the flag with its value for a shell, or "" if there is no value.
func flagText(flag, value string) string {
	if value == "" {
		return ""
	}
	return " " + flag + " " + awa.ShellWord(value)
}

// thisServer returns the server that init and join set up.
func thisServer(std streams) *setup.Server {
	s := setup.ThisServer(std.out, std.err)
	s.Doctor = func(ctx context.Context) error { return new(doctorCmd).Run(ctx, std) }
	s.Printf = printf
	return s
}
