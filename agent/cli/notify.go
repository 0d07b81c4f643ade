package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"are-we-alive/agent/admin/doctor"
	"are-we-alive/agent/config"
	"are-we-alive/agent/notify"
	"are-we-alive/agent/notify/delivery"
	"are-we-alive/pkg/awa"
)

// notifyCmd is awa-agent notify.
type notifyCmd struct {
	Add    notifyAddCmd    `cmd:"" help:"Test the URL of a chat, pager or mail server, and send alarms there."`
	Remove notifyRemoveCmd `cmd:"" help:"Stop sending alarms to a URL."`
	Test   notifyTestCmd   `cmd:"" help:"Send a test message to each URL of notify, and call heartbeat_url."`
	Drill  notifyDrillCmd  `cmd:"" help:"Send the messages for a node's outage and return, marked DRILL. It changes nothing."`
}

// notifyTestCmd is awa-agent notify test.
type notifyTestCmd struct {
	Config string `placeholder:"FILE" help:"Configuration file with notify. Default: this server's."`
}

// Run sends a test message from this server, as its agent would.
func (c *notifyTestCmd) Run(ctx context.Context, std streams) error {
	loaded, targets, err := loadTargets(c.Config)
	if err != nil {
		return err
	}
	if err := loaded.WrongValue("heartbeat_url"); err != nil {
		return usageError{err}
	}
	if len(targets) == 0 && loaded.HeartbeatURL.IsZero() {
		return noTargets(loaded)
	}
	s := doctor.Describe(loaded)
	disconnect, _ := s.Connect() // without a key, the findings say that the agent can't be asked
	defer disconnect()
	textFor := func(notify.Target) delivery.Text { return delivery.Test(s.Name) }
	answers := doctor.SendEach(ctx, targets, textFor)
	nodes := localNodes(ctx, s)
	failed := printAnswers(std, targets, answers, textFor, func(t notify.Target) []string { return coverage(t, nodes) })
	return cmp.Or(failed, callHeartbeat(ctx, std, loaded.HeartbeatURL), compareChannels(ctx, std, s))
}

// callHeartbeat calls the heartbeat URL, if there is one, and prints the result.
func callHeartbeat(ctx context.Context, std streams, url delivery.URL) error {
	if url.IsZero() {
		return nil
	}
	if err := url.Call(ctx, nil); err != nil {
		return cmp.Or(printf(std.out, "FAILED: heartbeat_url %v\n", err),
			errors.New("the call of heartbeat_url failed: check the URL, and this server's connection to the service"))
	}
	return printf(std.out, "%s (heartbeat_url) accepted a call\n", url)
}

// listWithin is how long notify test waits for the node list.
const listWithin = 2 * time.Second

// localNodes returns the local agent's node list, or nil if the agent can't be asked.
func localNodes(ctx context.Context, s doctor.Server) []awa.Node {
	if s.Ask == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, listWithin)
	defer cancel()
	set, _ := s.Ask.Nodes(ctx, s.Addr) // compareChannels reports an agent that doesn't answer
	return set.Nodes
}

// coverage returns indented lines about the nodes that a target covers.
func coverage(t notify.Target, nodes []awa.Node) (lines []string) {
	for _, r := range t.Routes {
		lines = append(lines, wrap("  ", "    ", doctor.Coverage(r, nodes))...)
	}
	return lines
}

// compareChannels prints what would keep alarms from taking the way of the test message. It returns an error if the
// running agent has other channels than the configuration.
func compareChannels(ctx context.Context, std streams, s doctor.Server) error {
	found := doctor.InspectChannels(ctx, s)
	if _, err := io.WriteString(std.out, findingsText(found, false)); err != nil {
		return err
	}
	if slices.ContainsFunc(found, func(f doctor.Finding) bool { return f.Fault }) {
		return errors.New("the running agent uses different channels from those in the configuration")
	}
	return nil
}

// loadTargets loads a configuration, and returns its notification targets too.
func loadTargets(named string) (*config.Config, []notify.Target, error) {
	loaded, err := config.Load(named)
	if errors.Is(err, fs.ErrPermission) {
		err = errors.New("this user can't read the agent's configuration: run this command with sudo")
	}
	if err != nil {
		return nil, nil, usageError{err}
	}
	targets := loaded.Notify.Targets
	if err := loaded.WrongValue("notify"); err != nil { // so that a test can't miss a channel
		return nil, nil, usageError{err}
	}
	return loaded, targets, nil
}

// noTargets returns the error of a configuration without notify.
func noTargets(loaded *config.Config) error {
	return usageError{fmt.Errorf(`notify is not set in %s: run awa-agent notify add ntfy://ntfy.sh/TOPIC, for example`,
		cmp.Or(loaded.File.Path, awa.ConfigFile))}
}

// sendAll sends each target its text, and prints the results.
func sendAll(ctx context.Context, std streams, targets []notify.Target, textFor func(notify.Target) delivery.Text) error {
	answers := doctor.SendEach(ctx, targets, textFor)
	return printAnswers(std, targets, answers, textFor, func(notify.Target) []string { return nil })
}

// printAnswers prints the result for each target, followed by the lines of details. It returns an error if a message failed.
func printAnswers(std streams, targets []notify.Target, answers []error, textFor func(notify.Target) delivery.Text,
	details func(notify.Target) []string) error {
	failed := 0
	for i, err := range answers {
		t := targets[i]
		line := fmt.Sprintf("%s accepted %q", t.URL, textFor(t).Title)
		if err != nil {
			failed++
			line = "FAILED: " + err.Error()
		} else if textFor(t) == (delivery.Text{}) {
			line = fmt.Sprintf("%s gets no message when a problem ends", t.URL)
		}
		for _, line := range append([]string{line}, details(t)...) {
			if err := printf(std.out, "%s\n", line); err != nil {
				return err
			}
		}
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d messages failed: check the URL, and this server's connection to the service", failed,
			len(targets))
	}
	return nil
}
