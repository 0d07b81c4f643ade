// Package config is the agent's configuration as one typed value, for the commands of awa-agent. keys.go lists the
// keys, each with its flag, variable, default and help, and whether a reload applies it.
//
// A flag overrides a variable, a variable overrides the file, and the file overrides the default. A list or a map is
// replaced as a whole. The file is read and decoded once, into a File. awa-agent run embeds a Config, which kong fills
// and which refuses the first mistake. Commands that must also work with a broken file call Load, which skips wrong
// values and lists them.
//
// Package conf finds the file and checks its syntax, because check_awa needs that too. daemon.Config validates ranges
// and addresses, because tests start agents without a file.
package config

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
)

// Config is the agent's settings, and the file that they were read with.
type Config struct {
	Settings
	File *File `kong:"-"`

	args   []string          // the command line, which a reload parses again
	uid    *int              // the agent's user, if it isn't the user of this process
	rejoin bool              // --join was on the command line
	texts  map[string]string // the value of every key, for comparisons
	fixed  []string          // the keys that a flag or a variable sets
}

// Load returns the settings that awa-agent run would take from a file and the environment, without the wrong ones.
// If named is "", it reads the file that the agent would read. If that fails, Load returns the error and a Config with
// variables and defaults.
func Load(named string) (*Config, error) {
	file, err := ReadFile(orVariable(named))
	c := &Config{File: file}
	for _, f := range flagsOf(newParser(c)) {
		f.Reset() // to the variable or the default
		if value := file.valueFor(f); value != nil {
			f.Parse(kong.Scan().PushTyped(value, kong.FlagValueToken), f.Target)
		}
	}
	return c, err
}

// Parse parses a command line of awa-agent run, with the current configuration file. args[0] is "run".
func Parse(args []string) (*Config, error) {
	c := &Config{}
	if _, err := newParser(c).Parse(args); err != nil {
		return nil, err
	}
	return c, nil
}

// BeforeResolve is called by kong. It uses the file for flags that are not on the command line or in the environment.
func (c *Config) BeforeResolve(ctx *kong.Context) error {
	if c.File == nil {
		file, err := ReadFile(namedFile(ctx))
		if err != nil {
			return err
		}
		c.File = file
	}
	if err := c.File.resolve(ctx, ctx.Flags()); err != nil {
		return err
	}
	uid := os.Geteuid()
	if c.uid != nil {
		uid = *c.uid
	}
	return c.File.checkWriters(uid)
}

// namedFile returns the value of --config or its variable.
func namedFile(ctx *kong.Context) string {
	flags := ctx.Flags()
	i := slices.IndexFunc(flags, func(f *kong.Flag) bool { return f.Name == "config" })
	path, _ := ctx.FlagValue(flags[i]).(string)
	return path
}

// AfterApply is called by kong. It records the arguments, the values, and whether --join was on the command line.
func (c *Config) AfterApply(ctx *kong.Context) error {
	flags := byKey(ctx.Flags())
	c.rejoin = isOnCommandLine(ctx, flags["join"])
	c.args = ctx.Args
	c.texts = map[string]string{}
	for key, f := range flags {
		c.texts[key] = fmt.Sprint(reflect.Indirect(f.Target)) // fmt sorts map keys, so the text is stable
		if isOnCommandLine(ctx, f) || hasVariable(f) {
			c.fixed = append(c.fixed, key)
		}
	}
	return nil
}

func isOnCommandLine(ctx *kong.Context, f *kong.Flag) bool {
	return slices.ContainsFunc(ctx.Path, func(p *kong.Path) bool { return p.Flag == f && !p.Resolved })
}

// Reload parses the command line again, with the current file. It fails if the file has a mistake that the agent
// didn't start with, even in a key that a start would ignore. Otherwise a typo in notify_url would take a working URL
// away.
func (c *Config) Reload() (*Config, error) {
	now, err := Parse(c.args)
	if err != nil {
		return nil, err
	}
	for _, m := range now.File.Ignored {
		if !slices.Contains(c.File.Ignored, m) {
			return nil, now.File.errorFor(m)
		}
	}
	return now, nil
}

// NeedsRestart returns the keys that have another value in now, and that a reload doesn't apply. They are sorted.
func (c *Config) NeedsRestart(now *Config) []string {
	var changed []string
	flags := byKey(allFlags())
	for _, key := range slices.Sorted(maps.Keys(flags)) {
		if !flags[key].Tag.Has("reload") && now.texts[key] != c.texts[key] {
			changed = append(changed, key)
		}
	}
	return changed
}

// SetName says how to give a server a host name. It is not a whole command, because only the reader knows the name.
const SetName = "choose a name, and set it with hostnamectl"

// ErrNoName means that this server has no usable host name yet. Cloud images and servers that get their name from DHCP
// may boot as localhost.
var ErrNoName = errors.New("this server has no host name yet: " + SetName)

// IsHostName reports whether host is a real host name rather than a placeholder such as localhost.
func IsHostName(host string) bool {
	first, _, _ := strings.Cut(host, ".")
	return host != "" && host != "(none)" && !strings.EqualFold(first, "localhost")
}

// Check returns the first mistake in the settings, and in cfg, which Daemon has made of them.
func (c *Config) Check(cfg daemon.Config) error {
	lacksName := c.MyName == "" && !IsHostName(cfg.Name)
	lacksHost := c.MyHost == "" && !IsHostName(cfg.Host)
	if (lacksName || lacksHost) && cfg.JoinsOthers() {
		return ErrNoName
	}
	if _, err := awa.ParsePort(c.MyPort); c.MyPort != "" && err != nil {
		return fmt.Errorf("my_port: %w", err)
	}
	if c.Watch == 0 || c.PingTimeout == 0 { // daemon.Config would silently treat 0 as the default
		return errors.New("watch and ping_timeout must not be 0: leave them out for the defaults")
	}
	if c.TCPInterval == 0 {
		return errors.New("tcp_interval must not be 0: leave it out for the default")
	}
	return cfg.Validate()
}

// CheckAs returns the error with which awa-agent run would refuse the file as user uid, or nil. It doesn't look at the
// key file.
func (f *File) CheckAs(uid int) error {
	c := &Config{File: f, uid: &uid}
	if _, err := newParser(c).Parse([]string{"run"}); err != nil {
		return err
	}
	cfg := c.Daemon()
	cfg.KeyFile = ""
	cfg.KeySought = ""
	cfg.Insecure = true
	return c.Check(cfg)
}

// newParser returns a parser that has only the command run, and fills c.
func newParser(c *Config) *kong.Kong {
	options := append(Options(), kong.Writers(io.Discard, io.Discard), kong.DynamicCommand("run", "", "", c))
	parser, err := kong.New(&struct{}{}, options...)
	if err != nil {
		panic(err) // a mistake in the struct tags
	}
	return parser
}

// flagsOf returns the flags of a parser from newParser.
func flagsOf(parser *kong.Kong) []*kong.Flag { return parser.Model.Children[0].Flags }

// allFlags returns the flags of Settings, in order.
func allFlags() []*kong.Flag { return flagsOf(newParser(&Config{})) }
