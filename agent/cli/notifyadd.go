package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"are-we-alive/agent/admin/channels"
	"are-we-alive/agent/admin/doctor"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/words"
)

// channelArgs are the arguments of notify add and notify remove.
type channelArgs struct {
	// URL is a list, because the parser would print a second argument with its secret.
	URL    []string `arg:"" name:"url" help:"The service's URL, in quotes; - reads it from standard input."`
	Config string   `placeholder:"FILE" help:"Configuration file with notify. Default: this server's."`
}

// load returns the channel, and the server to change. If takesID is set, the argument can be the id of a channel.
func (a channelArgs) load(ctx context.Context, std streams, takesID bool) (c channels.Channel, s doctor.Server, err error) {
	if len(a.URL) != 1 {
		return c, s, usageError{errors.New("there are several arguments: give one URL, in quotes")}
	}
	loaded, targets, err := loadTargets(a.Config)
	if err != nil {
		return c, s, err
	}
	if loaded.File.Path == "" {
		return c, s, usageError{errors.New("this server has no configuration: run awa-agent init or join first")}
	}
	text := a.URL[0]
	if text == "-" {
		if text, err = readSecret(ctx, std, "URL", conf.MaxSize); err != nil {
			return c, s, fmt.Errorf("the URL can't be read from standard input: %w", err)
		}
	}
	if takesID && channels.IsID(text) {
		c, err = channels.ByID(targets, text)
	} else {
		c, err = channels.Parse(text)
	}
	if err != nil {
		return c, s, usageError{err}
	}
	s = doctor.Describe(loaded)
	if full, _ := filepath.Abs(s.ConfigFile); full == awa.ConfigFile { // as in that directory
		s.ConfigFile = full
	}
	return c, s, nil
}

// notifyAddCmd is awa-agent notify add.
type notifyAddCmd struct{ channelArgs }

// Run tests a channel, and gives it to this server's agent.
func (a *notifyAddCmd) Run(ctx context.Context, std streams, end *ending) error {
	c, local, err := a.load(ctx, std, false)
	if err != nil {
		return err
	}
	disconnect, _ := local.Connect() // without a key, the output says that the agent can't be asked
	defer disconnect()
	s := local.ForChannels()
	isNew, err := channels.Try(s, c.AddTo)
	if err != nil {
		return err
	}
	change := channelChange{Channel: c, server: s, isAdded: true}
	self, err := change.ping(ctx)
	if isUnloaded := err == nil && !c.IsIn(self); isNew || isUnloaded {
		change.isReloaded, err = change.test(ctx, std, end, isNew)
	} else {
		err = channels.Apply(s, c.AddTo, true) // it hides a URL that was added by hand
	}
	if err != nil {
		return err
	}
	result := "%s is already in %s\n"
	if isNew {
		result = "Added %s to %s\n"
	}
	printf(std.out, result, c.String(), s.ConfigFile)
	return change.finish(ctx, std)
}

// test tests the channel, saves it if it works, and prints the results. It reports whether the agent has loaded it.
func (c channelChange) test(ctx context.Context, std streams, end *ending, isNew bool) (isLoaded bool, err error) {
	if !signal.Ignored(syscall.SIGHUP) { // a lost terminal must not leave an untested channel behind
		var stop context.CancelFunc
		ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
		defer stop()
	}
	trial := channels.Trial{Channel: c.Channel, Server: c.server, IsSaved: !isNew,
		OnChange: func() { end.mustWait.Store(true) }}
	all, err := trial.Run(ctx)
	var failed error
	if !errors.Is(err, channels.ErrInterrupted) {
		failed = printResults(std, c.Targets, all, nil)
		printAdvice(std, c.server, all)
	}
	_, isHalfDone := errors.AsType[*channels.RestoreError](err)
	switch {
	case err == nil:
		return len(all) > 0 && all[0].Obstacle == "", nil
	case isHalfDone:
		return false, err
	case !isNew:
		return false, fmt.Errorf("the URL is already in %s, but %w", c.server.ConfigFile, cmp.Or(failed, err))
	}
	return false, fmt.Errorf("nothing was changed, because %w", cmp.Or(failed, err))
}

// notifyRemoveCmd is awa-agent notify remove.
type notifyRemoveCmd struct{ channelArgs }

// Run takes a channel from this server's agent.
func (r *notifyRemoveCmd) Run(ctx context.Context, std streams) error {
	c, local, err := r.load(ctx, std, true)
	if err != nil {
		return err
	}
	disconnect, _ := local.Connect() // without a key, the output says that the agent can't be asked
	defer disconnect()
	s := local.ForChannels()
	isThere, err := channels.Try(s, c.RemoveFrom)
	if err != nil {
		return err
	}
	result := "Nothing was removed: this URL of %s is not in %s\n"
	if isThere {
		if err := channels.Apply(s, c.RemoveFrom, false); err != nil {
			return err
		}
		result = "Removed %s from %s\n"
	}
	printf(std.out, result, c.String(), s.ConfigFile)
	return channelChange{Channel: c, server: s}.finish(ctx, std)
}

// channelChange is a channel that a server's file has gained or lost.
type channelChange struct {
	channels.Channel
	server  channels.Server
	isAdded bool
	// isReloaded is set if the agent was reloaded for the change.
	isReloaded bool
}

func (c channelChange) isApplied(self awa.Self) bool { return c.IsIn(self) == c.isAdded }

// finish reloads the agent if necessary, and says which servers need the change too.
func (c channelChange) finish(ctx context.Context, std streams) error {
	s := c.server
	self, err := c.ping(ctx)
	if err != nil {
		return printf(std.out, "The agent of %s can't be asked, so this takes effect at its next start.\n", s.Name)
	}
	if !c.isApplied(self) {
		switch err := channels.Reload(ctx, s, c.isApplied); {
		case errors.Is(err, channels.ErrCantReload):
			printf(std.out, "To apply this, send the agent SIGHUP: systemd doesn't run it with this file.\n")
		case err != nil:
			return err
		default:
			c.isReloaded = true
		}
	}
	if c.isReloaded {
		printf(std.out, "Reloaded the agent of %s\n", s.Name)
	}
	all, own, err := channels.All(ctx, s.Member, s.Addr)
	if err != nil {
		return printf(std.out, "The other servers can't be asked: %s\n"+
			"To see which of them need this change too, run awa-agent notify list\n", err.Error())
	}
	return c.printOthers(std.out, all, own)
}

func (c channelChange) ping(ctx context.Context) (awa.Self, error) {
	if c.server.Member == nil {
		return awa.Self{}, fs.ErrPermission
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return c.server.Member.Ping(ctx, c.server.Addr, false)
}

// printOthers lists the agents that still need the change, and those of them whose channels are unknown. own is the name of
// this server's agent among all.
func (c channelChange) printOthers(w io.Writer, all []channels.Agent, own string) error {
	verb, heading, allDone := "remove", "Servers that still have this channel: ", "No other server has this channel."
	concerned := all
	if c.isAdded {
		verb, heading, allDone = "add", "Servers that need this channel too: ", "All servers have this channel."
		concerned = channels.Lacking(all, c.IDs()...)
		if holders := channels.Holders(all, c.IDs()...); len(holders) < len(all) {
			allDone = "Enough servers have this channel: " + words.Names(holders, serversRoom) + "."
		}
	}
	var behind, unknown []string
	for _, a := range concerned {
		switch {
		case a.Name == own:
		case a.Self == nil:
			unknown = append(unknown, a.Name)
		case !c.isApplied(*a.Self):
			behind = append(behind, a.Name)
		}
	}
	var summary []string
	if len(unknown) > 0 {
		summary = []string{"This server can't see the channels of " + awa.Series(unknown, "and") + ".",
			"If you haven't yet, run the same command there."}
	} else if len(behind) == 0 {
		summary = []string{allDone}
	}
	if c.isAdded && len(all) > words.Few && len(behind) > 0 {
		summary = append(summary, "A channel needs "+channels.Rule+".")
	}
	if err := printWrapped(w, summary...); err != nil || len(behind) == 0 {
		return err
	}
	names := strings.Join(wrap("", "  ", heading+strings.Join(behind, ", ")), "\n")
	step := "run this as root and enter the same URL:\nawa-agent notify " + verb + " -"
	if !c.isAdded && len(c.Targets) == 1 {
		step = "run this as root:\nawa-agent notify remove " + channels.ShortID(c.Targets[0].URL.ID())
	}
	_, err := fmt.Fprintf(w, "\n%s\nOn each of them, %s\n", names, step)
	return err
}
