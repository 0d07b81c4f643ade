package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/alecthomas/kong"
	"github.com/goccy/go-json"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/command"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/daemon"
	"are-we-alive/pkg/doctor"
	"are-we-alive/pkg/host"
	"are-we-alive/pkg/notify"
	"are-we-alive/pkg/store"
	"are-we-alive/pkg/trust"
)

// doctorCmd is awa-agent doctor.
type doctorCmd struct {
	Config string `placeholder:"FILE" help:"Check only this configuration, before an agent uses it."`
	Notify bool   `help:"Send a test message through the on_event script and the URLs of notify, and show what came back."`

	targets []notify.Target   // recipients of a test message
	late    <-chan configured // delivers the configuration if reading it timed out; otherwise nil
}

// Help returns the long description for --help.
func (c *doctorCmd) Help() string {
	return "Checks the configuration, key, disk, agent, port and clock, and whether the other agents reach this " +
		"server. It takes at most 5 s, changes nothing, and also works while the agent is stopped. Run it as root to " +
		"see everything. The exit code is 1 if there is a fault."
}

// Run examines the server and prints the findings.
func (c *doctorCmd) Run(ctx context.Context, std streams) error {
	began := time.Now()
	found, server := c.configuration(ctx)
	clean := len(found) == 0
	tried := make(chan []doctor.Finding, 1)
	go func() { tried <- tryTargets(ctx, c.targets, server.Name) }() // concurrently, because the looks are slow too
	blind := false
	switch {
	case server.Name == "": // not set up yet
	case c.Config != "" && server.Settings != nil:
		found = append(found, doctor.LookAtFiles(ctx, server)...)
	case c.Config == "":
		var done func()
		done, blind = askWith(&server)
		defer done()
		found = append(found, doctor.Look(ctx, server)...)
	}
	if c.late != nil {
		found = append(lateFinding(c.late, server.ConfigFile, clean, began.Add(doctor.Within)), found...)
	}
	found = append(found, <-tried...)
	p := printer{out: std.out, plain: !isUTF8()}
	faults := 0
	for _, f := range found {
		if p.finding(f); f.Fault {
			faults++
		}
	}
	if blind {
		p.wrap("", "", "This user can't read the key, so the other agents were not asked. Root can:")
		p.line("    sudo awa-agent doctor")
	}
	switch {
	case p.err != nil:
		return p.err
	case faults == 1:
		return errors.New("1 fault was found")
	case faults > 1:
		return fmt.Errorf("%d faults were found: fix the first one, then run this again", faults)
	}
	return nil
}

// configuration reads the configuration as awa-agent run does. It returns the findings about the file, and the server
// that the file describes.
func (c *doctorCmd) configuration(ctx context.Context) ([]doctor.Finding, doctor.Server) {
	named := cmp.Or(c.Config, os.Getenv("AWA_CONFIG"))
	if syscall.Access(".", 1) != nil {
		os.Chdir("/") // this user can't access the working directory, for example after su
	}
	path, fields, err := readConfig(named)
	s := doctor.Server{Notify: c.Notify, ConfigFile: path, Settings: fields, Run: runSystemd(), PortUser: host.PortUser,
		Callers: host.Callers}
	if path == "" && s.Run != nil && exists(unitFile()) {
		return notSetUp(), s
	}
	if err != nil {
		s.Broken = true
		describe(&s, usable(fields))
		return unreadable(path, err), s
	}
	found := wrongValues(s)
	read, late := agentConfig(ctx, named, fields)
	cfg := read.cfg
	if len(found) == 0 {
		c.late = late
	}
	if read.err != nil && len(found) == 0 {
		found = append(found, refuses(path, read.err))
	}
	s.Broken = len(found) > 0
	found = append(found, unknownSettings(s)...)
	describe(&s, cfg)
	if c.Notify {
		c.targets = cfg.Notify
	}
	s.Notify = c.Notify && (cfg.OnEvent != "" || len(cfg.Notify) == 0)
	if fix := openSecrets(path, cfg.Notify, cfg.Heartbeat); fix != "" {
		found = append(found, doctor.Finding{Fault: true, Text: "All users can read the URLs of notify in " + path,
			Remedy: "Let only root and the agent read it", Commands: []string{fix}})
	}
	if len(found) == 0 && late == nil {
		found = append(found, accepted(path))
	}
	return found, s
}

// lateFinding waits until deadline for a configuration that was slow to read, and returns the finding about it. clean
// means that no other fault was found in the file.
func lateFinding(late <-chan configured, path string, clean bool, deadline time.Time) []doctor.Finding {
	select {
	case read := <-late:
		if read.err != nil {
			return []doctor.Finding{refuses(path, read.err)}
		}
		if clean {
			return []doctor.Finding{accepted(path)}
		}
	case <-time.After(max(time.Until(deadline), 10*time.Millisecond)):
	}
	return nil
}

// accepted is the finding for a configuration without faults.
func accepted(path string) doctor.Finding {
	if path == "" {
		return doctor.Finding{Text: "There is no configuration file, so the agent uses its defaults"}
	}
	return doctor.Finding{Text: "The configuration " + path + " has no errors"}
}

// refuses returns the finding for a configuration that the agent rejects.
func refuses(path string, err error) doctor.Finding {
	return doctor.Finding{Fault: true, Text: "The agent refuses its configuration: " + err.Error(), Remedy: "Correct it",
		Commands: []string{"vi " + command.Quote(cmp.Or(path, awa.ConfigFile))}}
}

// notSetUp is the finding for a service without a configuration.
func notSetUp() []doctor.Finding {
	f := doctor.Finding{Fault: true, Text: "There is no " + awa.ConfigFile + ", so the service does not start",
		Remedy: "Write it again", Commands: []string{"awa-agent init"}}
	if !exists(filepath.Join(awa.DataDir, "awa.db")) {
		f.Text = "This server is not set up yet"
		f.Remedy = "On the first server, run init. On all others, run the line that init prints"
		f.Commands = append(f.Commands, "awa-agent join HOST TOKEN")
	}
	return []doctor.Finding{f}
}

// unitFile returns the path of the systemd unit, or the default path if it is not installed.
func unitFile() string {
	for _, folder := range []string{"/etc/systemd/system/", "/usr/local/lib/systemd/system/", "/lib/systemd/system/"} {
		if exists(folder + "awa-agent.service") {
			return folder + "awa-agent.service"
		}
	}
	return "/usr/lib/systemd/system/awa-agent.service"
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// unreadable is the finding for a configuration that can't be read.
func unreadable(path string, err error) []doctor.Finding {
	file := command.Quote(path)
	f := doctor.Finding{Fault: true, Text: upperFirst(err.Error()), Remedy: "Correct its name"}
	if syntax, ok := errors.AsType[*conf.SyntaxError](err); ok {
		f.Text = fmt.Sprintf("Line %d of %s is not JSON: %s", syntax.Line, path, syntax.Cause)
		f.Remedy, f.Commands = "Correct it", []string{fmt.Sprintf("vi +%d %s", syntax.Line, file)}
	}
	if errors.Is(err, fs.ErrPermission) {
		f.Text = "This user can't read the configuration " + path
		f.Remedy, f.Commands = "Let all users read it", []string{"chmod 644 " + file}
		if info, err := os.Stat(path); err == nil && info.Mode().Perm()&0o040 != 0 { // restricted for its notify URLs
			f.Remedy, f.Commands = "Root can", []string{"sudo awa-agent doctor"}
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		f.Text = "There is no configuration " + path
	}
	return []doctor.Finding{f}
}

func upperFirst(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

// runFlags returns the flags of awa-agent run, by configuration key.
func runFlags() map[string]*kong.Flag {
	commands := newParser().Model.Children
	i := slices.IndexFunc(commands, func(c *kong.Node) bool { return c.Name == "run" })
	return byKey(commands[i].Flags)
}

// wrongValues returns a finding for each value of the wrong type.
func wrongValues(s doctor.Server) (found []doctor.Finding) {
	known := runFlags()
	for _, key := range slices.Sorted(maps.Keys(s.Settings)) {
		if known[key] == nil {
			continue
		}
		if _, err := configValue(known[key], s.Settings[key]); err != nil {
			found = append(found, doctor.Finding{Fault: true, Text: fmt.Sprintf("%s in %s %v", key, s.ConfigFile, err),
				Remedy:   "Correct the value",
				Commands: []string{s.Edit(key)}})
		}
	}
	return found
}

// unknownSettings returns a finding for each key that the agent ignores.
func unknownSettings(s doctor.Server) (found []doctor.Finding) {
	for _, k := range unknownKeys(s.ConfigFile, s.Settings, runFlags()) {
		f := doctor.Finding{Fault: true, Text: fmt.Sprintf("%q in %s is not a setting, so the agent ignores it", k.key,
			k.file), Remedy: "Turn it into a comment"}
		to := "#" + k.key
		if _, set := s.Settings[k.nearest]; k.nearest != "" && !set {
			f.Remedy, to = "Write "+k.nearest+", then restart the agent", k.nearest
		}
		f.Commands = []string{"vi " + command.Quote(k.file)}
		if awa.CheckName(k.key) == nil {
			f.Commands = []string{fmt.Sprintf(`sed -i 's/"%s" *:/"%s":/' %s`, k.key, to, command.Quote(k.file))}
		}
		found = append(found, f)
	}
	return found
}

// readingWithin is the timeout for validating a configuration. Without a key, validation makes DNS lookups.
const readingWithin = 400 * time.Millisecond

// configured is the result of reading a configuration as awa-agent run does.
type configured struct {
	cfg daemon.Config
	err error
}

// agentConfig reads a configuration as awa-agent run does. After readingWithin it returns only the usable settings, and
// delivers the full result on late.
func agentConfig(ctx context.Context, named string, fields map[string]json.RawMessage) (_ configured,
	late <-chan configured) {
	read := make(chan configured, 1)
	go func() {
		args := []string{"run"}
		if named != "" {
			args = append(args, "--config", named)
		}
		cmd, err := parseRun(args)
		if err != nil {
			read <- configured{usable(fields), err}
			return
		}
		cfg, err := cmd.config(slog.New(slog.DiscardHandler))
		if lacksKey(cfg) {
			err = nil
		}
		read <- configured{cfg, err}
	}()
	select {
	case r := <-read:
		return r, nil
	case <-time.After(readingWithin):
	case <-ctx.Done():
	}
	return configured{cfg: usable(fields)}, read
}

// lacksKey reports whether c is invalid only because the key file is missing. That fault has its own finding.
func lacksKey(c daemon.Config) bool {
	with := c
	with.KeyFile, with.KeySought, with.Insecure = "", "", true
	return c.Validate() != nil && with.Validate() == nil
}

// usable extracts the usable settings from a configuration that may have errors.
func usable(fields map[string]json.RawMessage) daemon.Config {
	text := func(key string) (value string) {
		if json.Unmarshal(fields[key], &value) != nil {
			return ""
		}
		return value
	}
	host, _ := os.Hostname() // on error, the name defaults to ""
	c := daemon.Config{
		Name: cmp.Or(text("my_name"), host), Host: cmp.Or(text("my_host"), host), Listen: text("listen"),
		DataDir: cmp.Or(text("data_dir"), awa.DataDir), KeyFile: cmp.Or(text("key_file"), keyPath(nil, awa.ClusterKeyFile)),
		OnEvent: text("on_event"),
	}
	var whom notify.Config
	if whom.UnmarshalText(fields["notify"]) == nil {
		c.Notify = whom.Targets
	}
	c.Port, _ = awa.ParsePort(strings.Trim(string(fields["my_port"]), `"`)) // 0 for the default
	if one := text("join"); one != "" {
		c.Join = []string{one}
	} else if json.Unmarshal(fields["join"], &c.Join) != nil {
		c.Join = nil
	}
	return c
}

// describe fills in s from the agent's configuration.
func describe(s *doctor.Server, c daemon.Config) {
	s.Name, s.Host, s.Port = c.Name, c.Host, cmp.Or(c.Port, awa.DefaultPort)
	s.KeyFile, s.Insecure, s.DataDir, s.First, s.OnEvent = c.KeyFile, c.Insecure, c.DataDir, c.First, c.OnEvent
	s.Checks = c.Checks
	s.Stored = func() ([]awa.Node, error) { return store.ReadNodes(filepath.Join(c.DataDir, "awa.db")) }
	s.Join, _ = conf.ParseAgents(c.Join, awa.DefaultPort) // errors were already reported
	host, port := strings.Trim(c.Listen, "[]"), s.Port.String()
	if h, p, err := net.SplitHostPort(c.Listen); err == nil {
		host, port = h, p
	}
	ip := net.ParseIP(host)
	if own := net.ParseIP(c.Host); c.Listen == "" && c.KeyFile == "" && !c.Insecure && own.IsLoopback() {
		host = c.Host // where an agent without a key listens
	} else if host == "" || ip.IsUnspecified() {
		host = awa.DefaultAgent
	}
	s.Addr = net.JoinHostPort(host, port)
	s.User = agentUser(*s)
}

// agentUser returns the user that runs the agent: the service user, or the owner of the data directory.
func agentUser(s doctor.Server) doctor.User {
	u, err := user.Lookup(serviceUser)
	if err != nil || s.Run == nil || s.ConfigFile != "" && s.ConfigFile != awa.ConfigFile {
		uid := os.Geteuid()
		if info, err := os.Stat(s.DataDir); err == nil {
			uid = int(info.Sys().(*syscall.Stat_t).Uid)
		}
		if u, err = user.LookupId(strconv.Itoa(uid)); err != nil {
			return doctor.User{Name: strconv.Itoa(uid), UID: uid, GID: uid}
		}
	}
	is := doctor.User{Name: u.Username}
	is.UID, _ = strconv.Atoi(u.Uid) // ids are numeric on all supported systems
	is.GID, _ = strconv.Atoi(u.Gid)
	return is
}

// askWith sets the clients of s, using the first key that this user can read. blind reports that a key exists but this
// user can read none.
func askWith(s *doctor.Server) (closeAll func(), blind bool) {
	plain := api.NewClient(api.ClientConfig{})
	s.Keyless = plain
	if s.KeyFile == "" {
		s.Ask = plain
		return plain.Close, false
	}
	files := []string{s.KeyFile}
	if usual, err := conf.DefaultClient(); err == nil && usual.KeyFile != nil {
		files = append(files, *usual.KeyFile)
	}
	for _, file := range append(files, awa.CheckKeyFile) {
		keys, err := trust.ReadFile(file, true) // loose permissions are a separate fault
		if err != nil {
			blind = blind || errors.Is(err, fs.ErrPermission)
			if blind {
				continue
			}
			return plain.Close, false
		}
		c, err := clientOf(keys, awa.RoleCheck)
		if err != nil {
			continue
		}
		s.Ask = c
		return func() { plain.Close(); c.Close() }, false
	}
	return plain.Close, blind
}

// runSystemd returns a function that runs systemd's tools, or nil if systemd is not running.
func runSystemd() func(ctx context.Context, name string, args ...string) string {
	if !exists("/run/systemd/system") {
		return nil
	}
	return func(ctx context.Context, name string, args ...string) string {
		cmd := exec.CommandContext(ctx, name, args...)
		cmd.Env = append(os.Environ(), "LC_ALL=C")
		cmd.WaitDelay = 100 * time.Millisecond
		out, _ := cmd.Output() // on error, the service's state is unknown
		return string(out)
	}
}

// isUTF8 reports whether the locale uses UTF-8.
func isUTF8() bool {
	locale := strings.ToLower(cmp.Or(os.Getenv("LC_ALL"), os.Getenv("LC_CTYPE"), os.Getenv("LANG")))
	return strings.Contains(locale, "utf-8") || strings.Contains(locale, "utf8")
}

// printer prints findings, wrapped at columns. It does not wrap commands, so that they can be pasted.
type printer struct {
	out   io.Writer
	plain bool // ASCII only
	err   error
}

const columns = 80

// finding prints f. A fault is followed by its remedy.
func (p *printer) finding(f doctor.Finding) {
	mark, indent := "✓ ", "  "
	switch {
	case p.plain && f.Fault:
		mark, indent = "FAIL ", "     "
	case p.plain:
		mark, indent = "ok   ", "     "
	case f.Fault:
		mark = "✗ "
	}
	p.wrap(mark, indent, f.Text)
	for _, line := range f.Output {
		p.line(indent + "| " + line)
	}
	if !f.Fault {
		return
	}
	end := "."
	if len(f.Commands) > 0 {
		end = ":"
	}
	p.wrap(indent, indent, f.Remedy+end)
	for _, command := range f.Commands {
		p.line(indent + "  " + command)
	}
}

// wrap prints a text over several lines.
func (p *printer) wrap(first, indent, text string) {
	line, empty := first, true
	for _, word := range strings.Fields(text) {
		if !empty && utf8.RuneCountInString(line+word)+1 > columns {
			p.line(line)
			line, empty = indent, true
		}
		if !empty {
			line += " "
		}
		line, empty = line+word, false
	}
	p.line(line)
}

// line prints one line. It escapes text, which may come from other programs.
func (p *printer) line(text string) {
	text = printable(text)
	if p.plain {
		text = strings.Map(func(r rune) rune {
			if r > unicode.MaxASCII {
				return '?'
			}
			return r
		}, text)
	}
	if p.err == nil {
		_, p.err = fmt.Fprintln(p.out, text)
	}
}
