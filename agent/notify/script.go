package notify

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"syscall"
	"time"

	"are-we-alive/agent/host/command"
	"are-we-alive/pkg/words"
)

// ScriptTimeout is how long a run of the script may last.
const ScriptTimeout = 30 * time.Second

// Script is a Receiver that reads each message from its standard input.
type Script struct {
	Path string
	Log  *slog.Logger
	// Print receives each line of the script's output. If it is nil, the lines go to Log.
	Print func(line string)
	// Timeout is how long a run may last. 0 means ScriptTimeout.
	Timeout time.Duration
	// User is the user to run the program as. nil means the current user. Only root can choose another user.
	User *syscall.Credential
}

// Check implements Receiver. It returns an error if the script can't or must not be run as its user.
func (p Script) Check() error {
	if p.User != nil {
		return command.CheckAs(p.Path, int(p.User.Uid))
	}
	return command.CheckAs(p.Path, os.Geteuid())
}

// Reach implements Receiver. It returns nil, because only the script knows where it sends to.
func (p Script) Reach(context.Context) error { return nil }

// Deliver implements Receiver. It returns when the program and all its children have exited. If the program fails, the
// error includes its last line of output, unless Print has got that.
func (p Script) Deliver(ctx context.Context, m Message) error {
	if err := p.Check(); err != nil {
		return err
	}
	p.Log.Info("running the on_event script", "program", p.Path, "events", len(m.Events), "text", m.Text)
	run := command.Command{Args: []string{p.Path}, Input: jsonLine(m), Timeout: cmp.Or(p.Timeout, ScriptTimeout), User: p.User}
	lines, err := run.Run(ctx)
	last := ""
	for _, line := range lines {
		if p.Print != nil {
			p.Print(line)
			continue
		}
		p.Log.Info("output of the on_event script", "program", p.Path, "line", line)
		last = strings.TrimSpace(words.Shorten(strings.ToValidUTF8(line, ""), maxLine))
	}
	if err == nil {
		return nil
	}
	if last != "" {
		err = fmt.Errorf("%w: %s", err, last)
	}
	return fmt.Errorf("%s failed: %w", p.Path, err)
}
