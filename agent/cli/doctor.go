package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"are-we-alive/agent/admin/doctor"
	"are-we-alive/agent/config"
	"are-we-alive/agent/host"
	"are-we-alive/agent/host/command"
	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/trust"
)

// doctorCmd is awa-agent doctor.
type doctorCmd struct {
	Config string `placeholder:"FILE" help:"Check only this configuration, before an agent uses it."`
	Notify bool   `help:"Send a test message through the on_event script and the URLs of notify, and show what came back."`
}

// Help returns the long description for --help.
func (c *doctorCmd) Help() string {
	return "Checks the configuration, key, disk, agent, port and clock, and whether the other agents reach this " +
		"server. It runs the service's local checks, changes nothing else, also works while the agent is stopped, and " +
		"takes at most 5 s without --notify. Run it as root to see everything. The exit code is 1 if there is a fault."
}

// Run examines the server and prints the findings.
func (c *doctorCmd) Run(ctx context.Context, std streams) error {
	tried := make(chan []doctor.Finding, 1)
	found, blind := c.examine(ctx, tried)
	if _, err := io.WriteString(std.out, findingsText(found, false)); err != nil { // first, because a service can be slow
		return err
	}
	answers := <-tried
	if _, err := io.WriteString(std.out, findingsText(answers, blind)); err != nil {
		return err
	}
	found = append(found, answers...)
	switch faults := len(slices.DeleteFunc(found, func(f doctor.Finding) bool { return !f.Fault })); {
	case faults == 1:
		return errors.New("1 fault was found")
	case faults > 1:
		return fmt.Errorf("%d faults were found: fix the first one, then run this again", faults)
	}
	return nil
}

// examine returns the findings. blind reports that this user can read no key, and so can't ask any agent. The
// findings about the URLs of notify arrive on tried, which needs room for one value.
func (c *doctorCmd) examine(ctx context.Context, tried chan<- []doctor.Finding) (found []doctor.Finding, blind bool) {
	began := time.Now()
	if syscall.Access(".", 1) != nil {
		os.Chdir("/") // this user can't access the working directory, for example after su
	}
	loaded, err := config.Load(c.Config)
	if loaded.File.Path == "" && hasSystemd() && hasUnit() {
		tried <- nil
		return notSetUp(), false
	}
	cfg := loaded.Daemon()
	s := describe(loaded)
	s.Began = began
	if err != nil {
		found = unreadable(loaded.File.Path, err)
		s.Broken = true
		s.Denied = errors.Is(err, fs.ErrPermission)
	} else {
		found, s.Broken = c.checkConfig(s, loaded)
	}
	if !c.Notify {
		cfg.Notify = nil
	}
	go func() { tried <- tryTargets(ctx, cfg.Notify, s.Name) }() // concurrently, because the looks are slow too
	s.Notify = c.Notify && (cfg.OnEvent != "" || len(cfg.Notify) == 0)
	switch {
	case c.Config == "":
		disconnect, err := connect(&s)
		defer disconnect()
		blind = errors.Is(err, fs.ErrPermission)
		found = append(found, doctor.Look(ctx, s)...)
	case err == nil:
		found = append(found, doctor.LookAtFiles(ctx, s)...)
	}
	return found, blind
}

// checkConfig returns the findings about a configuration that could be read. broken means that the agent refuses it.
func (c *doctorCmd) checkConfig(s doctor.Server, loaded *config.Config) (found []doctor.Finding, broken bool) {
	for _, m := range loaded.File.Wrong {
		text := fmt.Sprintf("%s in %s %s", m.Key, s.ConfigFile, m.Cause)
		found = append(found, doctor.Fault(text, "Correct the value", s.Edit(m.Key))...)
	}
	if found == nil {
		uid := s.User.UID
		if c.Config != "" && os.Geteuid() != 0 { // a user's own draft
			uid = os.Geteuid()
		}
		found = refusal(loaded.File, uid)
	}
	broken = found != nil && found[0].Fault
	for _, m := range loaded.File.Ignored {
		text := fmt.Sprintf("The agent ignores %s in %s, which %s", m.Key, s.ConfigFile, m.Cause)
		found = append(found, doctor.Fault(text, "Correct the value", s.Edit(m.Key))...)
	}
	for _, k := range loaded.File.Unknown {
		found = append(found, unknownKey(s, k)...)
	}
	cfg := loaded.Daemon()
	if fix := openSecrets(s.ConfigFile, cfg); fix != "" {
		found = append(found, doctor.Fault("All users can read the URLs of notify in "+s.ConfigFile,
			"Let only root and the agent read it", fix)...)
	}
	found = append(found, hiddenAddr(s.ConfigFile, cfg)...)
	switch {
	case found != nil:
		return found, broken
	case s.ConfigFile == "":
		return doctor.Fine("There is no configuration file, so the agent uses its defaults"), false
	}
	return doctor.Fine("The configuration " + s.ConfigFile + " has no errors"), false
}

// validateWithin is the timeout for validating a configuration, which looks up names if my_host is a loopback address.
const validateWithin = 2 * time.Second

// refusal validates a configuration as awa-agent run does for user uid, and returns nil if it is valid. It ignores a
// missing key file, which has its own finding.
func refusal(file *config.File, uid int) []doctor.Finding {
	refused := make(chan error, 1)
	go func() { refused <- file.CheckAs(uid) }()
	select {
	case err := <-refused:
		if err == nil {
			return nil
		}
		text := "The agent refuses its configuration: " + err.Error()
		if f, ok := errors.AsType[*command.Fault](err); ok && f.On != "" {
			return doctor.Fault(text, "Correct that", f.Remedy+" "+command.Quote(f.On))
		}
		return doctor.Fault(text, "Correct it", "vi "+command.Quote(cmp.Or(file.Path, awa.ConfigFile)))
	case <-time.After(validateWithin):
		return doctor.Fine("The configuration was not checked completely, because that took over " + validateWithin.String())
	}
}

// notSetUp is the finding for a service without a configuration.
func notSetUp() []doctor.Finding {
	if exists(filepath.Join(awa.DataDir, "awa.db")) {
		return doctor.Fault("There is no "+awa.ConfigFile+", so the service does not start", "Write it again",
			"awa-agent init")
	}
	return doctor.Fault("This server is not set up yet",
		"To join a cluster, run the line that awa-agent init --show-join prints on one of its servers. To start a new one",
		"awa-agent init")
}

// hasUnit reports whether the systemd unit is installed.
func hasUnit() bool {
	return slices.ContainsFunc([]string{"/etc", "/usr/local/lib", "/lib", "/usr/lib"}, func(dir string) bool {
		return exists(dir + "/systemd/system/awa-agent.service")
	})
}

// hasSystemd reports whether systemd runs, as sd_booted(3) does.
func hasSystemd() bool { return exists("/run/systemd/system") }

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// unreadable is the finding for a configuration that can't be read.
func unreadable(path string, err error) []doctor.Finding {
	if syntax, ok := errors.AsType[*conf.SyntaxError](err); ok {
		return doctor.Fault(fmt.Sprintf("Line %d of %s is not JSON: %s", syntax.Line, path, syntax.Cause), "Correct it",
			fmt.Sprintf("vi +%d %s", syntax.Line, command.Quote(path)))
	}
	if !errors.Is(err, fs.ErrPermission) {
		return doctor.Fault("The configuration can't be read: "+errors.Unwrap(err).Error(), "Correct its name")
	}
	text := "This user can't read the configuration " + path
	if info, err := os.Stat(path); err == nil && info.Mode().Perm()&0o040 != 0 { // restricted for its notify URLs
		return doctor.Fault(text, "Root can", "sudo awa-agent doctor")
	}
	return doctor.Fault(text, "If it has no passwords, let all users read it", "chmod 644 "+command.Quote(path))
}

// unknownKey returns the fault of a key that the agent ignores.
func unknownKey(s doctor.Server, k config.UnknownKey) []doctor.Finding {
	text := fmt.Sprintf("%q in %s is not a setting, so the agent ignores it", k.Key, s.ConfigFile)
	if s.Settings[k.Nearest] != nil && k.Nearest != "" {
		return doctor.Fault(text, "Move its value into "+k.Nearest+", delete it, then restart the agent", s.Open())
	}
	remedy, to := "Turn it into a comment", "#"+k.Key
	if k.Nearest != "" {
		remedy, to = "Write "+k.Nearest+", then restart the agent", k.Nearest
	}
	editor := "vi"
	if awa.CheckName(k.Key) == nil {
		editor = fmt.Sprintf(`sed -i 's/"%s" *:/"%s":/'`, k.Key, to)
	}
	return doctor.Fault(text, remedy, editor+" "+command.Quote(s.ConfigFile))
}

// describe returns the server whose agent has this configuration.
func describe(loaded *config.Config) doctor.Server {
	c := loaded.Daemon()
	s := doctor.Server{Name: c.Name, Host: c.Host, Port: cmp.Or(c.Port, awa.DefaultPort), ConfigFile: loaded.File.Path,
		Settings: loaded.File.Fields, KeyFile: c.KeyFile, Insecure: c.Insecure, DataDir: c.DataDir, First: c.First,
		OnEvent: c.OnEvent, Channels: channelsOf(c), Targets: c.Notify, Checks: c.Checks, PortUser: host.PortUser,
		Callers: host.Callers, Firewall: runTool}
	s.Stored = func() ([]awa.Node, error) { return store.ReadNodes(filepath.Join(c.DataDir, "awa.db")) }
	s.Join, _ = conf.ParseAgents(c.Join, awa.DefaultPort) // refusal reports errors
	s.Addr = localAddr(c)
	if hasSystemd() {
		s.Run, s.LacksNetRaw = runTool, initLacksNetRaw()
	}
	s.User = agentUser(s)
	return s
}

// agentUser returns the user that runs the agent: the service user, or the owner of the data directory.
func agentUser(s doctor.Server) doctor.User {
	u, err := user.Lookup(config.ServiceUser)
	if err != nil || s.Run == nil || s.ConfigFile != "" && s.ConfigFile != awa.ConfigFile {
		uid := os.Geteuid()
		if info, err := os.Stat(s.DataDir); err == nil {
			uid = int(info.Sys().(*syscall.Stat_t).Uid)
		}
		if u, err = user.LookupId(strconv.Itoa(uid)); err != nil {
			return doctor.User{Name: strconv.Itoa(uid), UID: uid, GID: uid}
		}
	}
	uid, gid := idsOf(u)
	return doctor.User{Name: u.Username, UID: uid, GID: gid}
}

// connect gives s the clients that this user's keys allow, and returns the function that closes them. The error
// says why there are none.
func connect(s *doctor.Server) (disconnect func(), err error) {
	var clients []*api.Client
	disconnect = func() {
		for _, c := range clients {
			c.Close()
		}
	}
	keys, checkKeyFile, err := usableKeys(s.KeyFile)
	if err != nil {
		return disconnect, err
	}
	client, err := clientOf(keys, awa.RoleCheck)
	if err != nil {
		return disconnect, err
	}
	keyless := api.NewClient(api.ClientConfig{})
	clients = append(clients, client, keyless)
	s.Ask, s.Keyless, s.CheckKeyFile = client, keyless, checkKeyFile
	if member, err := clientOf(keys, awa.RoleMember); err == nil { // a check key doesn't have that role
		clients = append(clients, member)
		s.Member = member
	}
	return disconnect, nil
}

// usableKeys returns the keys in keyFile. If this user may not read that file, it returns the first usable check key,
// and its file too. The error is always about keyFile.
func usableKeys(keyFile string) (keys []trust.Key, checkKeyFile string, err error) {
	if keyFile != "" {
		keys, err = trust.ReadFile(keyFile, true) // loose permissions are a separate fault
	}
	for _, file := range checkKeyFiles() {
		if !errors.Is(err, fs.ErrPermission) {
			break
		}
		if found, unusable := trust.ReadFile(file, true); unusable == nil {
			keys, checkKeyFile, err = found, file, nil
		}
	}
	return keys, checkKeyFile, err
}

// checkKeyFiles returns the files that may have a check key for this user, in search order.
func checkKeyFiles() (files []string) {
	if usual, err := conf.FindClient(nil, nil); err == nil && usual.KeyFile != nil {
		files = append(files, *usual.KeyFile)
	}
	return append(files, conf.CheckKeyFiles()...)
}

// runTool runs one of the system's tools and returns its output.
func runTool(ctx context.Context, name string, args ...string) string {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(os.Environ(), "LC_ALL=C")
	cmd.WaitDelay = 100 * time.Millisecond
	out, _ := cmd.Output() // on error, what the tool shows is unknown
	return string(out)
}

// findingsText formats findings, each fault with its remedy. It does not wrap commands, so that they can be pasted. It
// escapes all text, which may come from other programs, and uses only ASCII unless the locale has UTF-8.
func findingsText(found []doctor.Finding, blind bool) string {
	locale := strings.ToLower(cmp.Or(os.Getenv("LC_ALL"), os.Getenv("LC_CTYPE"), os.Getenv("LANG")))
	plain := !strings.Contains(locale, "utf-8") && !strings.Contains(locale, "utf8")
	fine, warning, fault, indent := "✓ ", "! ", "✗ ", "  "
	if plain {
		fine, warning, fault, indent = "ok   ", "WARN ", "FAIL ", "     "
	}
	var lines []string
	for _, f := range found {
		mark := fine
		if f.Fault {
			mark = fault
		} else if f.Warning {
			mark = warning
		}
		lines = append(lines, wrap(mark, indent, f.Text)...)
		for _, line := range f.Output {
			lines = append(lines, indent+"| "+line)
		}
		if len(f.Commands) > 0 {
			lines = append(lines, wrap(indent, indent, f.Remedy+":")...)
		} else if f.Remedy != "" {
			lines = append(lines, wrap(indent, indent, f.Remedy+".")...)
		}
		for _, line := range f.Commands {
			lines = append(lines, indent+"  "+line)
		}
	}
	if blind {
		lines = append(lines, "This user can't read the key, so the other agents were not asked. Root can:",
			"    sudo awa-agent doctor")
	}
	var text strings.Builder
	for _, line := range lines {
		text.WriteString(printable(line) + "\n")
	}
	if plain {
		ascii := strings.ReplaceAll(text.String(), "…", "...") // in place of the secrets of a URL
		return regexp.MustCompile(`[^[:ascii:]]`).ReplaceAllString(ascii, "?")
	}
	return text.String()
}

// columns is the width at which wrap breaks lines.
const columns = 80

// wrap breaks a text into lines. The first line starts with first, and all others with indent.
func wrap(first, indent, text string) (lines []string) {
	for i, word := range strings.Fields(text) {
		switch last := len(lines) - 1; {
		case i == 0:
			lines = append(lines, first+word)
		case utf8.RuneCountInString(lines[last]+word) >= columns:
			lines = append(lines, indent+word)
		default:
			lines[last] += " " + word
		}
	}
	return lines
}
