package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	systemd "github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/term"

	"are-we-alive/agent/admin/doctor"
	"are-we-alive/agent/admin/system"
	"are-we-alive/agent/config"
	"are-we-alive/agent/daemon"
	"are-we-alive/agent/host"
	"are-we-alive/agent/list/backoff"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
)

// runCmd is awa-agent run.
type runCmd struct {
	config.Config
	noKey bool // no key file was found at the default path
}

// Run runs the agent until ctx ends. It restarts with exec, to keep the process id that systemd tracks.
func (c *runCmd) Run(ctx context.Context, end *ending, std streams) error {
	if err := c.Fatal(); err != nil {
		return usageError{err}
	}
	ctx, restart := context.WithCancelCause(ctx)
	defer restart(nil)
	if conf.IsHere(c.File.Path) {
		lock, err := system.LockHere()
		if err != nil {
			return err
		}
		defer lock.Close()
	}
	// Scripts must not inherit CAP_NET_RAW. Local checks get it explicitly, and so does the agent when it restarts.
	ambient, err := host.ClearAmbient()
	if err != nil {
		log := slog.New(c.logHandler(std.err, isJournal(std.err)))
		log.Warn("local checks and scripts inherit the agent's capabilities", "error", err)
	}
	err = c.serve(ctx, restart, end, std)
	if err == nil && errors.Is(context.Cause(ctx), errRestart) {
		return fmt.Errorf("start again: %w", ambient.Exec("/proc/self/exe", os.Args, os.Environ()))
	}
	return err
}

// serve runs the agent once.
func (c *runCmd) serve(ctx context.Context, restart context.CancelCauseFunc, end *ending, std streams) error {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // early, or SIGHUP would kill an agent that is still opening
	defer signal.Stop(hangups)
	lines := newLogLines(std.err, func(out io.Writer, lost int) error {
		r := slog.NewRecord(time.Now(), slog.LevelWarn, "lost log lines: the log's reader was slow or gone", 0)
		r.AddAttrs(slog.Int("lines", lost))
		return c.logHandler(out, isJournal(std.err)).Handle(context.Background(), r)
	})
	defer lines.close()
	log := slog.New(c.logHandler(lines, isJournal(std.err)))
	c.LogMistakes(log)
	if fix := doctor.OpenSecrets(c.File.Path, c.Daemon()); fix != "" {
		log.Warn("all users can read the URLs of notify in the configuration", "file", c.File.Path, "remedy", fix)
	}
	d, err := c.awaitOpen(ctx, std, log)
	if d == nil || err != nil {
		return err
	}
	end.serving.Store(true)
	agent := &reloading{Daemon: d, cmd: c, latest: &c.Config, log: log, restart: restart}
	agent.SetRefusal(c.Warning())
	agent.noteApplied(c.File)
	stopSupervisor := supervise(ctx, agent, log, hangups)
	defer stopSupervisor()
	return errors.Join(d.Run(ctx), d.Close())
}

// awaitOpen opens the agent. It waits while the server has no host name, or the port is in use, perhaps by a
// short-lived connection or an agent started by hand. Meanwhile it reports the agent as started, so that systemd does
// not kill it. It returns nil, nil if ctx ends first.
func (c *runCmd) awaitOpen(ctx context.Context, std streams, log *slog.Logger) (*daemon.Daemon, error) {
	pauses := backoff.New(time.Second, 10*time.Second)
	logged := "" // the last error, which is not logged again
	for {
		d, err := c.open(ctx, std, log)
		hasNoName := errors.Is(err, config.ErrNoName)
		if !hasNoName && !errors.Is(err, syscall.EADDRINUSE) {
			return d, err
		}
		if err.Error() != logged {
			logged = err.Error()
			if hasNoName {
				log.Warn("waiting for this server to get a host name before joining", "remedy", config.SetName)
			} else {
				log.Warn("the agent's port is taken, trying again", "error", err)
			}
		}
		systemd.SdNotify(false, systemd.SdNotifyReady+"\n"+systemd.SdNotifyWatchdog+"\nSTATUS="+logged)
		if pauses.Wait(ctx) != nil {
			return nil, nil
		}
	}
}

// open makes one attempt to open the agent.
func (c *runCmd) open(ctx context.Context, std streams, log *slog.Logger) (*daemon.Daemon, error) {
	began := time.Now()
	cfg := c.Daemon()
	cfg.Log = log
	if conf.IsHere(c.File.Path) {
		cfg.CommandHere = conf.CommandHere
	}
	cfg.BootID = os.Getenv(envBootID)
	cfg.EndedFile = os.Getenv(envEnded)
	cfg.StopReason = func() awa.StopReason { return stopReason(began) }
	if err := c.Check(cfg); err != nil {
		return nil, usageError{err}
	}
	if isTerminal(std.in) {
		cfg.Ask = func() (bool, string, error) { return askFirst(ctx, std) }
	}
	c.noKey = cfg.KeySought != ""
	d, err := daemon.Open(cfg)
	if errors.Is(err, awa.ErrBadInput) {
		err = usageError{err}
	}
	return d, err
}

// restartCommand returns the command that restarts this agent.
func (c *runCmd) restartCommand() string {
	if conf.IsHere(c.File.Path) {
		return system.RestartHere(os.Getpid())
	}
	return "systemctl restart awa-agent"
}

// isTerminal reports whether in is a terminal.
func isTerminal(in io.Reader) bool {
	file, ok := in.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// logHandler returns the handler that writes the log to w. journal means that w leads to systemd's journal.
func (c *runCmd) logHandler(w io.Writer, journal bool) slog.Handler {
	var level slog.Level
	level.UnmarshalText([]byte(c.LogLevel)) // package config has validated the level
	switch {
	case c.LogFormat == "json":
		return slog.NewJSONHandler(w, &slog.HandlerOptions{Level: level})
	case journal:
		w = journalLines{w}
	}
	return slog.NewTextHandler(w, &slog.HandlerOptions{Level: level})
}

// errNoAnswer means that the question of askFirst got no answer.
var errNoAnswer = usageError{errors.New("no answer: use --first, or --join HOST[:PORT]")}

// askFirst asks the original program's question: whether this is the first node, and otherwise where to find another
// one. It gives up when ctx ends. A terminal read can't be interrupted, so its goroutine then remains.
func askFirst(ctx context.Context, std streams) (first bool, join string, err error) {
	lines := bufio.NewScanner(std.in)
	ask := func(question string) string { // sets err, after which it asks nothing
		if err != nil {
			return ""
		}
		fmt.Fprint(std.out, question+" ")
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
		fmt.Fprintln(std.out, "Please answer yes or no.")
	}
	for {
		host := ask("Host name or address of a running node:")
		answer := ask(fmt.Sprintf("Its port (%s):", awa.DefaultPort))
		port, wrong := awa.ParsePort(cmp.Or(answer, awa.DefaultPort.String()))
		wrong = cmp.Or(wrong, awa.CheckHost(host))
		if wrong == nil || err != nil {
			return false, awa.Addr(host, port), err
		}
		fmt.Fprintf(std.out, "%v.\n", wrong)
	}
}
