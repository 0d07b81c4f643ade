package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"are-we-alive/agent/admin/jsonedit"
	"are-we-alive/agent/admin/system"
	"are-we-alive/agent/config"
	"are-we-alive/agent/list/backoff"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/trust"
	"are-we-alive/pkg/words"
)

// The ports from which InitHere chooses. They leave the default ports to a packaged agent, and are below the ports of
// outgoing connections. The choice is random, so that the users of a jump host rarely take each other's port.
const (
	firstHerePort = 25500
	herePorts     = 4000
)

// ReadHere is like Read, for the agent of the working directory. It fails if that agent would be confused with another.
func (s *Server) ReadHere() error {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWA_") {
			return fmt.Errorf("%s is set, and would override the settings of this directory: run unset %[1]s", name)
		}
	}
	if _, err := os.Lstat(awa.ConfigName); err == nil && !conf.HasHere() && !isLeftOver() {
		return fmt.Errorf("./%s belongs to another agent: use another directory", awa.ConfigName)
	}
	if err := checkHereDir(); err != nil {
		return err
	}
	s.ConfigFile = awa.ConfigName
	s.KeyFile = conf.HereKeyFile
	s.DataDir = conf.HereDir
	s.isPrivate = true
	name, _ := s.Hostname() // on error, the name is empty and gets replaced
	if awa.CheckName(name) != nil {
		name = "localhost"
	}
	s.Hostname = func() (string, error) { return awa.DefaultAgent, nil } // the default of my_host
	if err := s.Read(""); err != nil {
		return err
	}
	s.wanted = []setting{ // write puts each one first
		{"first", "true"},
		{"key_file", strconv.Quote(conf.HereKeyFile)},
		{"data_dir", strconv.Quote(conf.HereDir)},
		{"listen", strconv.Quote(awa.DefaultAgent)},
		{"my_host", strconv.Quote(awa.DefaultAgent)},
		{"my_name", strconv.Quote(name)}, // a laptop's host name can change with its network
	}
	return nil
}

// isLeftOver reports whether the working directory has a configuration from InitHere, whose data was deleted.
func isLeftOver() bool {
	file, _ := config.ReadFile("") // on error, the file has no keys
	return file.Path == awa.ConfigName && file.Text("data_dir") == conf.HereDir
}

// checkHereDir refuses a data directory of another user, who could read the key or would lose access to the data.
func checkHereDir() error {
	info, err := os.Lstat(conf.HereDir)
	if err == nil && int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
		return fmt.Errorf("./%s belongs to another user: use another directory", conf.HereDir)
	}
	return nil
}

// InitHere sets up an agent whose files are all in the working directory, starts it in the background unless it is
// running, and prints how to use and stop it. The agent has a key, because other users can reach the loopback address.
func (s *Server) InitHere(ctx context.Context) error {
	if err := os.Mkdir(conf.HereDir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%w: change to a directory of your own", err)
	}
	needsRestart := s.webNeedsRestart()
	moved, err := s.choosePort()
	if err != nil {
		return err
	}
	keys := s.keys
	if keys == nil {
		keys = []trust.Key{trust.NewKey()}
	}
	if _, err := s.write(keys); err != nil {
		return err
	}
	if err := s.Read(""); err != nil { // for the address that was just written
		return err
	}
	if needsRestart {
		if err := s.stopHere(ctx); err != nil {
			return err
		}
	}
	args := []string{"run", "--config", awa.ConfigName}
	if moved { // otherwise the node list keeps the old port for 30 s
		args = append(args, "--take-over")
	}
	started, err := s.awaitHere(ctx, args)
	if err != nil {
		fmt.Fprintln(s.Out)
		s.Doctor(ctx) // its error only counts the faults that it printed
		return err
	}
	return s.describeHere(started)
}

// choosePort sets my_port to a free port, if the configuration has none or another program has taken it. It reports
// whether it has replaced a port.
func (s *Server) choosePort() (moved bool, err error) {
	hasPort := s.file.Has("my_port")
	_, _, err = net.SplitHostPort(s.file.Text("listen"))
	isInListen := err == nil // the user's own choice
	if isInListen || system.HerePID() != 0 || (hasPort && !isTaken(s.localAddr)) {
		return false, nil
	}
	for _, offset := range rand.Perm(herePorts) {
		port := strconv.Itoa(firstHerePort + offset)
		if isTaken(net.JoinHostPort(awa.DefaultAgent, port)) {
			continue
		}
		if !hasPort {
			s.wanted = slices.Insert(s.wanted, 0, setting{"my_port", port})
			return false, nil
		}
		return true, s.movePort(port)
	}
	return false, fmt.Errorf("no port is free: set my_port in %s", s.ConfigFile)
}

// movePort replaces my_port in the configuration.
func (s *Server) movePort(port string) error {
	text, err := os.ReadFile(s.ConfigFile)
	if err != nil {
		return err
	}
	text, err = jsonedit.Set(text, "my_port", port)
	if err != nil {
		return fmt.Errorf("%s: %w", s.ConfigFile, err)
	}
	if err := s.writeConfig(text); err != nil {
		return err
	}
	return s.Printf(s.Out, "Another program has port %d, so the agent now uses %s.\n", s.port, port)
}

// isTaken reports whether a program has the port of addr.
func isTaken(addr string) bool {
	ln, err := net.Listen("tcp", addr)
	if err == nil {
		ln.Close()
	}
	return errors.Is(err, syscall.EADDRINUSE)
}

// stopHere stops the agent of the working directory if it is running, and waits until it has ended.
func (s *Server) stopHere(ctx context.Context) error {
	pid := system.HerePID()
	if pid == 0 {
		return nil
	}
	fmt.Fprintln(s.Out, "Restarting the agent to open the status page.")
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("stop the agent (process %d): %w", pid, err)
	}
	ctx, cancel := context.WithTimeout(ctx, upWithin)
	defer cancel()
	pauses := backoff.New(20*time.Millisecond, 200*time.Millisecond)
	for system.HerePID() == pid {
		if pauses.Wait(ctx) != nil {
			return fmt.Errorf("the agent (process %d) hasn't stopped yet. To see why, run: %s", pid, conf.ShowHereLog)
		}
	}
	return nil
}

// awaitHere waits until the agent of the working directory is online, and reports whether it had to start it with
// args. A stopping agent may still have the lock, so every attempt checks the lock again.
func (s *Server) awaitHere(ctx context.Context, args []string) (started bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, upWithin)
	defer cancel()
	var ended <-chan error
	var last error
	pauses := backoff.New(20*time.Millisecond, 200*time.Millisecond)
	for {
		if ended == nil && system.HerePID() == 0 {
			if ended, err = startInBackground(args); err != nil {
				return false, err
			}
		}
		err := s.SeenFrom(ctx, s.localAddr)
		if err == nil {
			return ended != nil, nil
		}
		if len(ended) > 0 && system.HerePID() == 0 { // otherwise a simultaneous command has started the agent
			return false, errors.New("the agent doesn't start. To see why, run: " + conf.ShowHereLog)
		}
		if pauses.Wait(ctx) != nil { // err may only say that the time is up
			return false, fmt.Errorf("the agent isn't online after %s: %w", upWithin, cmp.Or(last, err))
		}
		last = err
	}
}

// startInBackground starts the agent in a session of its own, so that it outlives the terminal. ended gets its result.
func startInBackground(args []string) (ended <-chan error, err error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	log, err := os.OpenFile(conf.HereLogFile, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := exec.Command(program, args...)
	cmd.Args[0] = os.Args[0] // so that its page names the programs as the user does
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the agent: %w", err)
	}
	result := make(chan error, 1)
	go func() { result <- cmd.Wait() }()
	return result, nil
}

// describeHere prints where the agent of the working directory runs, and the commands for it.
func (s *Server) describeHere(started bool) error {
	state := "The agent is already running"
	if started {
		state = "Started the agent in the background"
	}
	text := fmt.Sprintf("%s, at %s. Its log: %s\n", state, s.localAddr, conf.HereLogFile)
	s.web = s.file.Text("web")
	openPage := ""
	switch {
	case s.web == "":
		openPage = "  Status page:     " + conf.StartHere() + " --web " + awa.DefaultAgent + "\n"
	case !started && s.webNeedsRestart(): // the file was edited by hand
		openPage = "  Status page:     " + system.HereCommand(system.Restart) + "\n"
	default:
		text += s.describePage()
	}
	_, err := fmt.Fprintf(s.Out, `%s
Commands find this agent only while you are in this directory.
  Add servers:     %s node import FILE
  See them:        %s
%s  Stop it:         %s
  Start it again:  %s
  Remove it:       stop it, then %s
%s`, text, conf.Program("awa-agent"), conf.Program("check_awa"), openPage, system.HereCommand(system.Stop),
		conf.StartHere(), conf.RemoveHere, describePath())
	return err
}

// describePath returns the line that makes the commands of documents and notifications work as they are, or ""
// if the programs are in PATH.
func describePath() string {
	program, err := os.Executable()
	if err != nil || conf.Program("awa-agent") == "awa-agent" {
		return ""
	}
	return "To call the programs by name: export PATH=" + words.ShellWord(filepath.Dir(program)) + `:"$PATH"` + "\n"
}
