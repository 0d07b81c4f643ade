package main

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
	"reflect"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/alecthomas/kong"
	"golang.org/x/term"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/backoff"
	"are-we-alive/pkg/checks"
	"are-we-alive/pkg/daemon"
	"are-we-alive/pkg/notify"
)

// runCmd is awa-agent run. Every flag except --config can also be set in the configuration file; see configKey.
type runCmd struct {
	keyFlag
	Config      string        `placeholder:"FILE" env:"AWA_CONFIG" help:"${help_config}"`
	MyName      string        `placeholder:"NAME" env:"AWA_MY_NAME" help:"Name of this node. Default: the host name."`
	MyHost      string        `placeholder:"HOST" env:"AWA_MY_HOST" help:"${help_my_host}"`
	MyPort      string        `placeholder:"PORT" env:"AWA_MY_PORT" help:"${help_my_port}"`
	Ephemeral   time.Duration `placeholder:"TIME" type:"span" env:"AWA_EPHEMERAL" help:"${help_ephemeral}"`
	Listen      string        `placeholder:"ADDR[:PORT]" env:"AWA_LISTEN" help:"${help_listen}"`
	DataDir     string        `placeholder:"DIR" default:"${data_dir}" env:"AWA_DATA_DIR" help:"${help_data_dir}"`
	First       bool          `env:"AWA_FIRST" help:"${help_first}"`
	ClusterName string        `placeholder:"NAME" env:"AWA_CLUSTER_NAME" help:"${help_cluster_name}"`
	Join        []string      `placeholder:"HOST[:PORT]" env:"AWA_JOIN" help:"${help_join}"`
	TakeOver    bool          `help:"${help_take_over}"`
	Insecure    bool          `env:"AWA_INSECURE" help:"${help_insecure}"`
	Watch       time.Duration `placeholder:"TIME" type:"span" default:"${watch}" env:"AWA_WATCH" help:"${help_watch}"`
	PingTimeout time.Duration `placeholder:"TIME" type:"span" default:"${ping_timeout}" env:"AWA_PING_TIMEOUT" help:"${help_timeout}"`
	Web         string        `placeholder:"ADDR[:PORT]" env:"AWA_WEB" help:"${help_web}"`
	WebNodes    string        `enum:"all,own,none" default:"${web_nodes}" env:"AWA_WEB_NODES" help:"${help_web_nodes}"`
	OnEvent     string        `placeholder:"PROGRAM" env:"AWA_ON_EVENT" help:"${help_on_event}"`
	LogFormat   string        `enum:"text,json" default:"${log_format}" env:"AWA_LOG_FORMAT" help:"${help_log_format}"`
	LogLevel    string        `enum:"debug,info,warn,error" default:"${log_level}" env:"AWA_LOG_LEVEL" help:"${help_log_level}"`

	OnEventRepeat time.Duration `placeholder:"TIME" type:"span" env:"AWA_ON_EVENT_REPEAT" help:"${help_on_event_repeat}"`

	Notify       notify.Config `name:"notify-url" placeholder:"URL" env:"AWA_NOTIFY" help:"${help_notify}"`
	HeartbeatURL notify.URL    `placeholder:"URL" env:"AWA_HEARTBEAT_URL" help:"${help_heartbeat_url}"`

	Checks checks.Config `placeholder:"JSON" help:"${help_checks}"`

	Label map[string]string `placeholder:"K=V" mapsep:"none" help:"${help_label}"`

	rejoin bool // --join was given on the command line
	args   []string
	// settings has the value of every flag that the configuration file can set, by key.
	settings map[string]string
	unknown  []unknownKey // keys in the configuration file
	noKey    bool         // no key file was found at the default path
}

// AfterApply records the arguments, the settings, and whether --join was on the command line.
func (c *runCmd) AfterApply(ctx *kong.Context) error {
	c.rejoin = slices.ContainsFunc(ctx.Path, func(p *kong.Path) bool {
		return p.Flag != nil && p.Flag.Name == "join" && !p.Resolved
	})
	c.args, c.settings = ctx.Args, map[string]string{}
	for key, f := range byKey(ctx.Flags()) {
		c.settings[key] = fmt.Sprint(reflect.Indirect(f.Target)) // fmt sorts map keys, so the text is stable
	}
	return nil
}

// Run runs the agent until ctx ends. It restarts with exec, to keep the process id that systemd tracks.
func (c *runCmd) Run(ctx context.Context, end *ending, std streams) error {
	ctx, restart := context.WithCancelCause(ctx)
	defer restart(nil)
	err := c.serve(ctx, restart, end, std)
	if err == nil && errors.Is(context.Cause(ctx), errRestart) {
		return fmt.Errorf("start again: %w", syscall.Exec("/proc/self/exe", os.Args, os.Environ()))
	}
	return err
}

// serve runs the agent once.
func (c *runCmd) serve(ctx context.Context, restart context.CancelCauseFunc, end *ending, std streams) error {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // early, or SIGHUP would kill an agent that is still opening
	defer signal.Stop(hangups)
	handler := c.logHandler(isJournal(std.err))
	lines := newLogLines(std.err, func(out io.Writer, lost int) error {
		r := slog.NewRecord(time.Now(), slog.LevelWarn, "lost log lines: the log's reader was slow or gone", 0)
		r.AddAttrs(slog.Int("lines", lost))
		return handler(out).Handle(context.Background(), r)
	})
	defer lines.close()
	log := slog.New(handler(lines))
	for _, key := range c.unknown {
		key.warn(log)
	}
	cfg, err := c.config(log)
	if errors.Is(err, errNoName) {
		if !awaitName(ctx, log) {
			return nil
		}
		cfg, err = c.config(log)
	}
	if err != nil {
		return usageError{err}
	}
	path, _, _ := readConfig(c.Config) // errors were already reported
	if fix := openSecrets(path, cfg.Notify, cfg.Heartbeat); fix != "" {
		log.Warn("all users can read the URLs of notify in the configuration", "file", path, "remedy", fix)
	}
	if in, ok := std.in.(*os.File); ok && term.IsTerminal(int(in.Fd())) {
		cfg.Ask = func() (bool, string, error) { return askUntil(ctx, std.in, std.out) }
	}
	d, err := openAgent(ctx, cfg, log)
	if errors.Is(err, awa.ErrBadInput) {
		return usageError{err}
	}
	if d == nil || err != nil {
		return err
	}
	end.serving.Store(true)
	c.noKey = cfg.KeySought != ""
	defer supervise(ctx, reloading{d, c, log, restart}, log, hangups)()
	return errors.Join(d.Run(ctx), d.Close())
}

// openAgent opens the agent, retrying while its port is in use, perhaps by a short-lived connection or an agent started
// by hand. It returns nil, nil if ctx ends first.
func openAgent(ctx context.Context, cfg daemon.Config, log *slog.Logger) (*daemon.Daemon, error) {
	for said, pauses := "", backoff.New(time.Second, 10*time.Second); ; {
		d, err := daemon.Open(cfg)
		if !errors.Is(err, syscall.EADDRINUSE) {
			return d, err
		}
		if err.Error() != said {
			said = err.Error()
			log.Warn("the agent's port is taken, trying again", "error", err)
		}
		notifyWaiting(said)
		if pauses.Wait(ctx) != nil {
			return nil, nil
		}
	}
}

// logHandler returns a constructor for the log handler.
func (c *runCmd) logHandler(journal bool) func(io.Writer) slog.Handler {
	var level slog.Level
	level.UnmarshalText([]byte(c.LogLevel)) // kong has validated the level
	opts := &slog.HandlerOptions{Level: level}
	return func(w io.Writer) slog.Handler {
		switch {
		case c.LogFormat == "json":
			return slog.NewJSONHandler(w, opts)
		case journal:
			return journalHandler(w, level)
		}
		return slog.NewTextHandler(w, opts)
	}
}

// config turns the flags into the agent's configuration.
func (c *runCmd) config(log *slog.Logger) (daemon.Config, error) {
	began := time.Now()
	cfg := daemon.Config{
		Name: c.MyName, Host: c.MyHost, Labels: c.Label, Listen: c.Listen, DataDir: c.DataDir,
		First: c.First, ClusterName: c.ClusterName, Join: c.Join, Rejoin: c.rejoin, TakeOver: c.TakeOver,
		KeyFile: c.path(), Insecure: c.Insecure,
		Watch: c.Watch, PingTimeout: c.PingTimeout, Web: c.Web, WebNodes: c.WebNodes, OnEvent: c.OnEvent,
		OnEventRepeat: c.OnEventRepeat, Notify: c.Notify.Targets, Heartbeat: c.HeartbeatURL, BootID: os.Getenv(envBootID),
		StopReason: func() awa.StopReason { return stopReason(began) }, Checks: c.Checks.Checks, Log: log,
	}
	if cfg.KeyFile == "" && c.KeyFile == nil {
		cfg.KeySought = awa.ClusterKeyFile
	}
	for i, addr := range cfg.Join { // "web1, web2"
		cfg.Join[i] = strings.TrimSpace(addr)
	}
	if c.Ephemeral != 0 {
		cfg.Ephemeral = c.Ephemeral.String()
	}
	host, err := os.Hostname()
	if err != nil && (cfg.Name == "" || cfg.Host == "") {
		return cfg, fmt.Errorf("the host's name can't be read (%w): set my_name and my_host", err)
	}
	if (cfg.Name == "" || cfg.Host == "") && !isName(host) && cfg.JoinsOthers() {
		return cfg, errNoName
	}
	cfg.Name, cfg.Host = cmp.Or(cfg.Name, host), cmp.Or(cfg.Host, host)
	if c.MyPort != "" {
		cfg.Port, err = awa.ParsePort(c.MyPort)
		if err != nil {
			return cfg, fmt.Errorf("my_port: %w", err)
		}
	}
	if c.Watch == 0 || c.PingTimeout == 0 { // daemon.Config would silently treat 0 as the default
		return cfg, errors.New("watch and ping_timeout must not be 0: leave them out for the defaults")
	}
	return cfg, cfg.Validate()
}

// errNoAnswer means that the question of ask got no answer.
var errNoAnswer = usageError{errors.New("no answer: use --first, or --join HOST[:PORT]")}

// askUntil is like ask, but gives up when ctx ends. A terminal read can't be interrupted, so the reading goroutine
// remains until the process exits.
func askUntil(ctx context.Context, in io.Reader, out io.Writer) (first bool, join string, err error) {
	type answer struct {
		first bool
		join  string
		err   error
	}
	answered := make(chan answer, 1)
	go func() {
		first, join, err := ask(in, out)
		answered <- answer{first, join, err}
	}()
	select {
	case a := <-answered:
		return a.first, a.join, a.err
	case <-ctx.Done():
		return false, "", errNoAnswer
	}
}

// ask asks the original program's question: whether this is the first node,
// and otherwise where to find another one.
func ask(in io.Reader, out io.Writer) (first bool, join string, err error) {
	lines := bufio.NewScanner(in)
	next := func(question string) (string, error) {
		fmt.Fprint(out, question+" ")
		if !lines.Scan() {
			return "", errors.Join(lines.Err(), errNoAnswer)
		}
		return strings.TrimSpace(lines.Text()), nil
	}
	for {
		answer, err := next("Is this the first node in the cluster? (yes/no)")
		if err != nil {
			return false, "", err
		}
		switch strings.ToLower(answer) {
		case "y", "yes":
			return true, "", nil
		case "n", "no":
		default:
			fmt.Fprintln(out, "Please answer yes or no.")
			continue
		}
		break
	}
	for {
		host, err := next("Host name or address of a node that runs:")
		if err != nil {
			return false, "", err
		}
		port, err := next(fmt.Sprintf("Its port (%s):", awa.DefaultPort))
		if err != nil {
			return false, "", err
		}
		p, err := awa.ParsePort(cmp.Or(port, awa.DefaultPort.String()))
		if err == nil {
			err = awa.CheckHost(host)
		}
		if err == nil {
			return false, awa.Addr(host, p), nil
		}
		fmt.Fprintf(out, "%v.\n", err)
	}
}
