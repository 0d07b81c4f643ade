// Package config is the agent's configuration as one typed value, for the commands of awa-agent. keys.go lists the
// keys, each with its flag, variable, default and help, and whether a reload applies it.
//
// A flag overrides a variable, a variable overrides the file, and the file overrides the default. A list or a map is
// replaced as a whole. The file is read and decoded once, into a File. awa-agent run embeds a Config, which kong
// fills, and other commands call Load.
//
// A mistake in one entry costs that entry: a Config has the usable values, and lists each Mistake. Only an unreadable
// file, a wrong command line or a mistake in a vital key keeps the agent from starting.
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
	"are-we-alive/agent/host/command"
	"are-we-alive/pkg/awa"
)

// Config is the agent's settings, and the file that they were read with.
type Config struct {
	Settings
	File     *File     `kong:"-"`
	Mistakes []Mistake `kong:"-"`
	// OpenScript is set if the file has on_event, and other users can change the file. See CheckWriters.
	OpenScript *command.Fault `kong:"-"`

	args   []string          // the command line, which a reload parses again
	kept   []Mistake         // the mistakes whose entries a reload has kept in their last good form
	rejoin bool              // --join was on the command line
	texts  map[string]string // the value of every key, for comparisons
	fixed  []string          // the keys that a flag or a variable sets
}

// Load returns the settings that awa-agent run would take from a file and the environment, without the wrong ones.
// If named is "", it reads the file that the agent would read. If that fails, Load returns the error and a Config with
// variables and defaults. Call CheckWriters before you run its checks.
func Load(named string) (*Config, error) {
	file, err := ReadFile(orVariable(named))
	c := &Config{File: file}
	c.fill(byKey(flagsOf(newParser(c))))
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

// AfterApply is called by kong. It fills the flags that are not on the command line.
func (c *Config) AfterApply(ctx *kong.Context) (err error) {
	c.File, err = ReadFile(c.ConfigFile)
	if err != nil {
		return err
	}
	flags := byKey(ctx.Flags())
	c.rejoin = isOnCommandLine(ctx, flags["join"])
	c.args = ctx.Args
	for key, f := range flags {
		if isOnCommandLine(ctx, f) {
			c.fixed = append(c.fixed, key)
		}
	}
	c.fill(flags)
	c.CheckWriters(os.Geteuid())
	return nil
}

// fill sets the flags of c that are not fixed yet, from the environment and the file.
func (c *Config) fill(flags map[string]*kong.Flag) {
	c.Mistakes = slices.Clone(c.File.mistakes)
	c.texts = map[string]string{}
	environment, variables := defaults()
	for _, key := range slices.Sorted(maps.Keys(flags)) {
		f := flags[key]
		switch name := variableOf(f); {
		case slices.Contains(c.fixed, key):
		case name != "":
			err := environment.set(variables[key], os.Getenv(name))
			c.Mistakes = append(c.Mistakes, Mistake{Key: key, Name: name, Fatal: f.Tag.Has("vital")}.each(err)...)
			c.fixed = append(c.fixed, key)
			f.Target.Set(variables[key].Target)
		default:
			f.Target.Set(c.File.flags[key].Target)
		}
		c.texts[key] = fmt.Sprint(reflect.Indirect(f.Target)) // fmt sorts map keys, so the text is stable
	}
	c.Checks.Checks = slices.Clone(c.Checks.Checks) // a reload changes them, but not the File
	c.Mistakes = append(c.Mistakes, Mistake{Key: "notify", Name: "--notify-url"}.each(c.Notify.wrong)...)
	if len(c.Join) == 0 && c.WrongValue("join") != nil {
		c.First = false // or a new server would start a second cluster
	}
}

// CheckWriters drops the checks of the file if a user other than root and uid can change it. That user could run any
// command with access to the cluster key. on_event stays, because it may be the only channel, takes no arguments, and
// runs only if the script itself is protected.
func (c *Config) CheckWriters(uid int) {
	hasChecks := len(c.Checks.Checks) > 0 && !slices.Contains(c.fixed, "checks")
	hasScript := c.OnEvent != "" && !slices.Contains(c.fixed, "on_event")
	if !hasChecks && !hasScript {
		return
	}
	err := command.CheckOwners(c.File.absolutePath(), uid)
	if err == nil {
		return
	}
	fault := &command.Fault{Cause: err.Error()}
	errors.As(err, &fault) // replaces fault if err has a remedy
	if !hasChecks {
		c.OpenScript = fault
		return
	}
	c.Checks.Checks = nil
	c.Mistakes = append(c.Mistakes, Mistake{Key: "checks", Name: "checks", File: c.File.Path, Unsafe: *fault,
		Cause: "is ignored, because " + fault.Cause})
}

// variableOf returns the name of the variable that sets a flag, or "" if none does.
func variableOf(flag *kong.Flag) string {
	for _, name := range flag.Envs {
		if _, isSet := os.LookupEnv(name); isSet {
			return name
		}
	}
	return ""
}

// hideWrongVariables keeps kong from reading the wrong variables of run, for which it would refuse to start. fill
// reports them.
func hideWrongVariables(ctx *kong.Context) error {
	for _, node := range ctx.Model.Children {
		if node.Name != "run" {
			continue
		}
		for _, f := range node.Flags {
			isWrong := f.Reset() != nil || (f.Enum != "" && !f.EnumMap()[f.Target.String()])
			if isWrong {
				f.Tag.Envs = nil
			}
		}
	}
	return nil
}

func isOnCommandLine(ctx *kong.Context, f *kong.Flag) bool {
	return slices.ContainsFunc(ctx.Path, func(p *kong.Path) bool { return p.Flag == f && !p.Resolved })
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

// Check returns why the agent can't start with cfg, which Daemon has made of the settings, or nil.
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

// CheckWithoutKey is like Check, but doesn't look at the key file.
func (c *Config) CheckWithoutKey() error {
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

// defaults returns a Config that has only the defaults, and its flags by key.
func defaults() (*Config, map[string]*kong.Flag) {
	c := &Config{}
	flags := byKey(flagsOf(newParser(c)))
	for _, f := range flags {
		f.Tag.Envs = nil
		f.Reset() // the defaults are valid
	}
	return c, flags
}

// flagsOf returns the flags of a parser from newParser.
func flagsOf(parser *kong.Kong) []*kong.Flag { return parser.Model.Children[0].Flags }

// allFlags returns the flags of Settings, in order.
func allFlags() []*kong.Flag { return flagsOf(newParser(&Config{})) }
