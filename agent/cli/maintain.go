package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"are-we-alive/agent/config"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// maxMaintenance limits --for. A longer time is probably a typo.
const maxMaintenance = 366 * 24 * time.Hour

// nodeMaintainCmd is awa-agent node maintain.
type nodeMaintainCmd struct {
	target
	selection
	For    time.Duration `placeholder:"TIME" type:"span" help:"How long from now, such as 30m, 2h or 7d; it ends by itself."`
	Reason string        `placeholder:"TEXT" help:"Reason, shown with the node."`
	Off    bool          `help:"End the maintenance now."`

	UntilOnline bool `help:"${help_until_online}"`
}

// Run sets or removes the time at which the nodes' maintenance ends.
func (c *nodeMaintainCmd) Run(ctx context.Context, std streams) error {
	end, err := c.end(time.Now())
	if err := cmp.Or(err, c.check()); err != nil {
		return usageError{err}
	}
	endByAgentClock := func(ctx context.Context, client *api.Client, addr string) (string, error) {
		self, err := client.Ping(ctx, addr, true)
		if err != nil {
			return "", err
		}
		return c.end(time.UnixMilli(self.TimeMS))
	}
	if !c.Off { // use the agent's clock: a laptop's may be hours off after a pause
		end, err = ask(ctx, c.askFlags, awa.RoleCheck, endByAgentClock)
		if err != nil {
			return err
		}
	}
	set := func(_ awa.Node, fields map[string]any) error {
		fields["maintenance"] = end
		fields["reason"] = c.Reason
		return nil
	}
	return c.editNodes(ctx, c.selection, awa.Update, set, func(m editResult) error {
		sentence := m.node.Name + " is out of maintenance"
		if !c.Off {
			sentence = m.node.Name + " is under maintenance " + m.node.UntilAndWhy(localTime(end))
		}
		return c.print(std, m, sentence)
	})
}

// localTime formats an RFC 3339 time, or the end of a maintenance, in the local time zone.
func localTime(at string) string {
	if _, back := (awa.Node{Maintenance: at}).UntilOnline(); back {
		return "until it is back online"
	}
	t, err := time.Parse(time.RFC3339, at)
	if err != nil {
		return at
	}
	return t.Local().Format("2006-01-02 15:04:05 MST")
}

// end returns the end of the maintenance in RFC 3339, rounded up to a whole second. It returns "" for --off.
func (c *nodeMaintainCmd) end(now time.Time) (string, error) {
	switch {
	case c.Off && c.For != 0:
		return "", errors.New("--for and --off can't be combined: use one of them")
	case c.UntilOnline && (c.Off || c.For != 0):
		return "", errors.New("--until-online can't be combined with --for or --off: it ends when the node is back online")
	case c.UntilOnline:
		return awa.MaintenanceUntilOnline(now), nil
	case c.Off && c.Reason != "":
		return "", errors.New("--reason and --off can't be combined: leave out --reason")
	case c.Off:
		return "", nil
	case c.For == 0 && slices.ContainsFunc(c.Name, isDuration):
		return "", errors.New("the duration needs its flag: write --for " + c.Name[slices.IndexFunc(c.Name, isDuration)])
	case c.For == 0:
		return "", errors.New("the duration is missing: give --for, such as --for 2h, --until-online, or --off")
	case c.For < time.Second || c.For > maxMaintenance:
		return "", errors.New("--for must be 1s to 8784h, a year")
	}
	return now.Add(c.For + time.Second - 1).UTC().Format(time.RFC3339), nil
}

// isDuration reports whether word is a value for --for.
func isDuration(word string) bool {
	d, err := time.ParseDuration(word)
	days, isDays := config.WholeDays(word)
	return (err == nil && d > 0) || (isDays && days > 0)
}

// withDuration returns the arguments of node maintain with --for, unless they say when the maintenance ends.
func withDuration(args []string) []string {
	for _, arg := range args {
		if flag, _, _ := strings.Cut(arg, "="); flag == "--for" || flag == "--off" || flag == "--until-online" {
			return args
		}
	}
	if i := slices.IndexFunc(args, isDuration); i > 0 && !strings.HasPrefix(args[i-1], "-") {
		return slices.Insert(slices.Clone(args), i, "--for")
	}
	return slices.Concat(args, []string{"--for", "2h"})
}
