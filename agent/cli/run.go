package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"are-we-alive/agent/cli/term"
	"are-we-alive/agent/config"
	"are-we-alive/agent/service"
	"are-we-alive/pkg/awa"
)

// runCmd is awa-agent run.
type runCmd struct {
	config.Config
}

// Run runs the agent until ctx ends.
func (c *runCmd) Run(ctx context.Context, end *ending, std term.Streams) error {
	agent := service.Service{Config: &c.Config, Stderr: std.Err, OnServing: func() { end.mustWait.Store(true) }}
	if term.IsTerminal(std.In) {
		agent.AskFirst = func(ctx context.Context) (bool, string, error) { return askFirst(ctx, std) }
	}
	err := agent.Run(ctx)
	if _, ok := errors.AsType[service.ConfigError](err); ok {
		return usageError{err}
	}
	return err
}

// errNoAnswer means that the question of askFirst got no answer.
var errNoAnswer = usageError{errors.New("no answer: use --first, or --join HOST[:PORT]")}

// askFirst asks the original program's question: whether this is the first node, and otherwise where to find another
// one. It gives up when ctx ends. A terminal read can't be interrupted, so its goroutine then remains.
func askFirst(ctx context.Context, std term.Streams) (first bool, join string, err error) {
	lines := bufio.NewScanner(std.In)
	ask := func(question string) string { // sets err, after which it asks nothing
		if err != nil {
			return ""
		}
		fmt.Fprint(std.Out, question+" ")
		read := make(chan bool, 1)
		go func() { read <- lines.Scan() }()
		select {
		case ok := <-read:
			if ok {
				return strings.TrimSpace(lines.Text())
			}
		case <-ctx.Done():
		}
		err = errNoAnswer
		return ""
	}
	for {
		answer := strings.ToLower(ask("Is this the first node in the cluster? (yes/no)"))
		first = answer == "y" || answer == "yes"
		if first || err != nil {
			return first, "", err
		}
		if answer == "n" || answer == "no" {
			break
		}
		fmt.Fprintln(std.Out, "Please answer yes or no.")
	}
	for {
		host := ask("Host name or address of a running node:")
		answer := ask(fmt.Sprintf("Its port (%s):", awa.DefaultPort))
		port, wrong := awa.ParsePort(cmp.Or(answer, awa.DefaultPort.String()))
		wrong = cmp.Or(wrong, awa.CheckHost(host))
		if wrong == nil || err != nil {
			return false, awa.Addr(host, port), err
		}
		fmt.Fprintf(std.Out, "%v.\n", wrong)
	}
}
