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
	"reflect"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/alecthomas/kong"
	systemd "github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/term"

	"are-we-alive/agent/checks"
	"are-we-alive/agent/daemon"
	"are-we-alive/agent/host"
	"are-we-alive/agent/list/backoff"
	"are-we-alive/agent/notify"
	"are-we-alive/agent/notify/delivery"
	"are-we-alive/pkg/awa"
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
	TCPInterval time.Duration `name:"tcp-interval" placeholder:"TIME" type:"span" default:"${tcp_interval}" env:"AWA_TCP_INTERVAL" help:"${help_tcp_interval}"`
	Web         string        `placeholder:"ADDR[:PORT]" env:"AWA_WEB" help:"${help_web}"`
	WebNodes    string        `enum:"all,own,none" default:"${web_nodes}" env:"AWA_WEB_NODES" help:"${help_web_nodes}"`
	OnEvent     string        `placeholder:"PROGRAM" env:"AWA_ON_EVENT" help:"${help_on_event}"`
	LogFormat   string        `enum:"text,json" default:"${log_format}" env:"AWA_LOG_FORMAT" help:"${help_log_format}"`
	LogLevel    string        `enum:"debug,info,warn,error" default:"${log_level}" env:"AWA_LOG_LEVEL" help:"${help_log_level}"`

	OnEventRepeat time.Duration `placeholder:"TIME" type:"span" env:"AWA_ON_EVENT_REPEAT" help:"${help_on_event_repeat}"`

	Notify       notify.Config `name:"notify-url" placeholder:"URL" env:"AWA_NOTIFY" help:"${help_notify}"`
	HeartbeatURL delivery.URL  `placeholder:"URL" env:"AWA_HEARTBEAT_URL" help:"${help_heartbeat_url}"`

	Checks checks.Config `placeholder:"JSON" help:"${help_checks}"`

	Label map[string]string `placeholder:"K=V" mapsep:"none" help:"${help_label}"`

	rejoin bool // --join was given on the command line
	args   []string
	uid    *int // the agent's user, if it isn't the user of this process
	// settings has the value of every flag that the configuration file can set, by key.
	settings map[string]string
	file     string       // path of the configuration file, or ""
	unknown  []unknownKey // keys in that file
	ignored  []ignoredKey // likewise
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
	c.warnOfKeys(log)
	if fix := openSecrets(c.file, c.config(log)); fix != "" {
		log.Warn("all users can read the URLs of notify in the configuration", "file", c.file, "remedy", fix)
	}
	d, err := c.awaitOpen(ctx, std, log)
	if d == nil || err != nil {
		return err
	}
	end.serving.Store(true)
	defer supervise(ctx, reloading{d, c, log, restart}, log, hangups)()
	return errors.Join(d.Run(ctx), d.Close())
}

// awaitOpen opens the agent. It waits while the server has no host name, or the port is in use, perhaps by a
// short-lived connection or an agent started by hand. Meanwhile it reports the agent as started, so that systemd does
// not kill it. It returns nil, nil if ctx ends first.
func (c *runCmd) awaitOpen(ctx context.Context, std streams, log *slog.Logger) (*daemon.Daemon, error) {
	for said, pauses := "", backoff.New(time.Second, 10*time.Second); ; {
		d, err := c.open(ctx, std, log)
		switch {
		case !errors.Is(err, errNoName) && !errors.Is(err, syscall.EADDRINUSE):
			return d, err
		case err.Error() == said:
		case errors.Is(err, errNoName):
			log.Warn("this server has no host name yet, and joins when it has one", "remedy", setName)
		default:
			log.Warn("the agent's port is taken, trying again", "error", err)
		}
		said = err.Error()
		systemd.SdNotify(false, systemd.SdNotifyReady+"\n"+systemd.SdNotifyWatchdog+"\nSTATUS="+said)
		if pauses.Wait(ctx) != nil {
			return nil, nil
		}
	}
}

// open makes one attempt to open the agent.
func (c *runCmd) open(ctx context.Context, std streams, log *slog.Logger) (*daemon.Daemon, error) {
	cfg := c.config(log)
	if err := c.validate(cfg); err != nil {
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

// isTerminal reports whether in is a terminal.
func isTerminal(in io.Reader) bool {
	file, ok := in.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// logHandler returns the handler that writes the log to w. journal means that w leads to systemd's journal.
func (c *runCmd) logHandler(w io.Writer, journal bool) slog.Handler {
	var level slog.Level
	level.UnmarshalText([]byte(c.LogLevel)) // kong has validated the level
	switch {
	case c.LogFormat == "json":
		return slog.NewJSONHandler(w, &slog.HandlerOptions{Level: level})
	case journal:
		w = journalLines{w}
	}
	return slog.NewTextHandler(w, &slog.HandlerOptions{Level: level})
}

// config turns the flags into the agent's configuration, which validate must accept before an agent uses it.
func (c *runCmd) config(log *slog.Logger) daemon.Config {
	began := time.Now()
	host, _ := os.Hostname() // on error, validate refuses the empty name
	cfg := daemon.Config{
		Name: cmp.Or(c.MyName, host), Host: cmp.Or(c.MyHost, host), Labels: c.Label, Listen: c.Listen,
		First: c.First, ClusterName: c.ClusterName, Rejoin: c.rejoin, TakeOver: c.TakeOver,
		DataDir: c.DataDir, KeyFile: c.path(), Insecure: c.Insecure,
		Watch: c.Watch, PingTimeout: c.PingTimeout, TCPInterval: c.TCPInterval,
		Web: c.Web, WebNodes: c.WebNodes, OnEvent: c.OnEvent,
		OnEventRepeat: c.OnEventRepeat, Notify: c.Notify.Targets, Heartbeat: c.HeartbeatURL, BootID: os.Getenv(envBootID),
		StopReason: func() awa.StopReason { return stopReason(began) }, Checks: c.Checks.Checks, Log: log,
	}
	cfg.Port, _ = awa.ParsePort(c.MyPort) // 0 for the default
	if cfg.KeyFile == "" && c.KeyFile == nil {
		cfg.KeySought = awa.ClusterKeyFile
	}
	for _, addr := range c.Join { // "web1, web2"
		cfg.Join = append(cfg.Join, strings.TrimSpace(addr))
	}
	if c.Ephemeral != 0 {
		cfg.Ephemeral = c.Ephemeral.String()
	}
	return cfg
}

// setName says how to give a server a host name. It is not a whole command, because only the reader knows the name.
const setName = "choose a name, and set it with hostnamectl"

// errNoName means that this server has no usable host name yet. Cloud images and servers that get their name from DHCP
// may boot as localhost.
var errNoName = errors.New("this server has no host name yet: " + setName)

// isName reports whether host is a real host name rather than a placeholder such as localhost.
func isName(host string) bool {
	first, _, _ := strings.Cut(host, ".")
	return host != "" && host != "(none)" && !strings.EqualFold(first, "localhost")
}

// validate returns the first mistake in the flags, and in the configuration that was made of them.
func (c *runCmd) validate(cfg daemon.Config) error {
	switch _, err := awa.ParsePort(c.MyPort); {
	case (c.MyName == "" && !isName(cfg.Name) || c.MyHost == "" && !isName(cfg.Host)) && cfg.JoinsOthers():
		return errNoName
	case c.MyPort != "" && err != nil:
		return fmt.Errorf("my_port: %w", err)
	case c.Watch == 0 || c.PingTimeout == 0: // daemon.Config would silently treat 0 as the default
		return errors.New("watch and ping_timeout must not be 0: leave them out for the defaults")
	case c.TCPInterval == 0:
		return errors.New("tcp_interval must not be 0: leave it out for the default")
	}
	return cfg.Validate()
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
		if first = answer == "y" || answer == "yes"; first || err != nil {
			return first, "", err
		}
		if answer == "n" || answer == "no" {
			break
		}
		fmt.Fprintln(std.out, "Please answer yes or no.")
	}
	for {
		host := ask("Host name or address of a node that runs:")
		port, wrong := awa.ParsePort(cmp.Or(ask(fmt.Sprintf("Its port (%s):", awa.DefaultPort)), awa.DefaultPort.String()))
		if wrong = cmp.Or(wrong, awa.CheckHost(host)); wrong == nil || err != nil {
			return false, awa.Addr(host, port), err
		}
		fmt.Fprintf(std.out, "%v.\n", wrong)
	}
}
