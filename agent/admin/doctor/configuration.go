package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"are-we-alive/agent/admin/system"
	"are-we-alive/agent/config"
	"are-we-alive/agent/host/command"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/words"
)

// configFindings returns the findings about a readable configuration. broken means that the agent refuses it.
func configFindings(s Server, loaded *config.Config, opts Options) (found []Finding, broken bool) {
	for _, m := range loaded.File.Wrong {
		text := fmt.Sprintf("%s in %s %s", m.Key, s.ConfigFile, m.Cause)
		found = append(found, Fault(text, "Correct it", s.Edit(m.Key))...)
	}
	if found == nil {
		uid := s.User.UID
		if opts.ConfigFile != "" && os.Geteuid() != 0 { // a user's own draft
			uid = os.Geteuid()
		}
		found = refusalFindings(loaded.File, uid)
	}
	broken = found != nil && found[0].Fault
	for _, m := range loaded.File.Ignored {
		text := fmt.Sprintf("The agent ignores %s in %s, which %s", m.Key, s.ConfigFile, m.Cause)
		found = append(found, Fault(text, "Correct it", s.Edit(m.Key))...)
	}
	for _, k := range loaded.File.Unknown {
		found = append(found, unknownKeyFault(s, k)...)
	}
	cfg := loaded.Daemon()
	if fix := OpenSecrets(s.ConfigFile, cfg); fix != "" {
		found = append(found, Fault("All users can read the URLs of notify in "+s.ConfigFile,
			"Let only root and the agent read it", fix)...)
	}
	found = append(found, hiddenAddr(s.ConfigFile, cfg)...)
	found = append(found, ignoredURLParts(s)...)
	switch {
	case found != nil:
		return found, broken
	case s.ConfigFile == "":
		return Fine("There is no configuration file, so the agent uses its defaults"), false
	}
	return Fine("The configuration " + s.ConfigFile + " has no errors"), false
}

// validateWithin is the timeout for validating a configuration, which looks up names if my_host is a loopback address.
const validateWithin = 2 * time.Second

// refusalFindings validates a configuration as awa-agent run does for user uid, and returns nil if it is valid. It
// ignores a missing key file, which has its own finding.
func refusalFindings(file *config.File, uid int) []Finding {
	refused := make(chan error, 1)
	go func() { refused <- file.CheckAs(uid) }()
	select {
	case err := <-refused:
		if err == nil {
			return nil
		}
		text := "The agent refuses its configuration: " + err.Error()
		if f, ok := errors.AsType[*command.Fault](err); ok && f.On != "" {
			return Fault(text, "Correct that", f.Remedy+" "+command.Quote(f.On))
		}
		return Fault(text, "Correct it", "vi "+command.Quote(cmp.Or(file.Path, awa.ConfigFile)))
	case <-time.After(validateWithin):
		return Fine("The configuration was not checked completely, because that took over " + words.Duration(validateWithin))
	}
}

// notSetUp is the finding for a service without a configuration.
func notSetUp() []Finding {
	if system.Exists(filepath.Join(awa.DataDir, "awa.db")) {
		return Fault("There is no "+awa.ConfigFile+", so the service does not start", "Write it again",
			"awa-agent init")
	}
	return Fault("This server is not set up yet",
		"To join a cluster, run the line that awa-agent init --show-join prints on one of its servers. To start a new cluster",
		"awa-agent init")
}

// nothingHere is the finding for a user without root on a server that has no trace of an agent.
func nothingHere() []Finding {
	return Fault("No agent is set up on this server or in this directory",
		"Change to the directory of your agent, or start one here", conf.StartHere())
}

// hasNoAgent reports whether nothing suggests that an agent was ever set up or started with these settings.
func hasNoAgent(s Server) bool {
	if s.ConfigFile != "" || s.KeyFile != "" || s.DataDir != awa.DataDir || exists(s.DataDir) {
		return false
	}
	conn, err := net.DialTimeout("tcp", s.Addr, oneCall)
	if err == nil {
		conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// unreadableConfig is the finding for a configuration that can't be read.
func unreadableConfig(path string, err error) []Finding {
	if syntax, ok := errors.AsType[*conf.SyntaxError](err); ok {
		return Fault(fmt.Sprintf("Line %d of %s is not JSON: %s", syntax.Line, path, syntax.Cause), "Correct it",
			fmt.Sprintf("vi +%d %s", syntax.Line, command.Quote(path)))
	}
	if !errors.Is(err, fs.ErrPermission) {
		return Fault("The configuration can't be read: "+errors.Unwrap(err).Error(), "Correct its name")
	}
	text := "This user can't read the configuration " + path
	if info, err := os.Stat(path); err == nil && info.Mode().Perm()&0o040 != 0 { // restricted for its notify URLs
		return Fault(text, "Root can", "sudo awa-agent doctor")
	}
	return Fault(text, "If it has no passwords, let all users read it", "chmod 644 "+command.Quote(path))
}

// unknownKeyFault returns the fault of a key that the agent ignores.
func unknownKeyFault(s Server, k config.UnknownKey) []Finding {
	text := fmt.Sprintf("%q in %s is not a setting, so the agent ignores it", k.Key, s.ConfigFile)
	if s.Settings[k.Nearest] != nil && k.Nearest != "" {
		return Fault(text, "Move its value into "+k.Nearest+", delete it, then restart the agent", s.Open())
	}
	remedy := "Turn it into a comment"
	newKey := "#" + k.Key
	if k.Nearest != "" {
		remedy = "Write " + k.Nearest + ", then restart the agent"
		newKey = k.Nearest
	}
	editor := "vi"
	if awa.CheckName(k.Key) == nil {
		editor = fmt.Sprintf(`sed -i 's/"%s" *:/"%s":/'`, k.Key, newKey)
	}
	return Fault(text, remedy, editor+" "+command.Quote(s.ConfigFile))
}
