// Demo runs a cluster of three agents on this machine, and shows check_awa's output when one dies.
// `make demo` runs it with the programs' directory as the argument. It cleans up all its processes
// and files on exit. With --keep, it runs until Ctrl-C.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/goccy/go-json"
)

func main() {
	args := os.Args[1:]
	keep := len(args) > 0 && args[0] == "--keep"
	if keep {
		args = args[1:]
	}
	if len(args) != 1 {
		fmt.Fprintln(os.Stderr, "usage: demo [--keep] DIRECTORY (with awa-agent and check_awa)")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, args[0], keep)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}

// demo is the cluster that is shown.
type demo struct {
	ctx    context.Context
	bin    string
	dir    string
	agents []*agent
}

type agent struct {
	name, addr, web string
	cmd             *exec.Cmd
}

func run(ctx context.Context, bin string, keep bool) (err error) {
	bin, err = filepath.Abs(bin)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "awa-demo-")
	if err != nil {
		return err
	}
	soon, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	d := &demo{ctx: soon, bin: bin, dir: dir}
	defer func() { err = errors.Join(err, d.end()) }()

	d.say("Three agents on this computer, each standing in for a server:")
	if out, err := d.command("awa-agent", "key", "new", d.key()).CombinedOutput(); err != nil {
		return fmt.Errorf("key new: %w: %s", err, out)
	}
	for i, name := range []string{"web1", "web2", "db1"} {
		if err := errors.Join(d.start(name), d.await(i+1)); err != nil {
			return err
		}
	}
	if err := d.show(0, "-o", "table"); err != nil {
		return err
	}
	d.say("db1 dies:")
	victim := d.agents[2]
	if err := errors.Join(victim.cmd.Process.Kill(), d.awaitExit(victim)); err != nil {
		return err
	}
	if err := d.show(2, "-o", "table"); err != nil {
		return err
	}
	d.say("The same for Nagios or Icinga, with exit code 2:")
	if err := d.show(2, "-o", "nagios"); err != nil {
		return err
	}
	d.say("And for Telegraf, with a line for each node below it:")
	if err := d.show(0, "-o", "influx"); err != nil {
		return err
	}
	if !keep {
		d.say("There is a page for browsers too: make demo KEEP=1 leaves the cluster running.")
		return nil
	}
	d.say("The page for browsers: http://" + d.agents[0].web + "/")
	fmt.Printf("To try it yourself, in another terminal:\n  export AWA_AGENT=%s AWA_KEY_FILE=%s\n  %s --watch\n"+
		"The cluster runs until Ctrl-C.\n", d.agents[0].addr, d.key(), filepath.Join(d.bin, "check_awa"))
	<-ctx.Done()
	return nil
}

func (d *demo) say(text string) { fmt.Printf("\n%s\n", text) }

// key is the file with the cluster's key.
func (d *demo) key() string { return filepath.Join(d.dir, "cluster.key") }

// command prepares one of our programs to query the first agent.
func (d *demo) command(name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(d.ctx, filepath.Join(d.bin, name), args...)
	cmd.Env = append(os.Environ(), "AWA_KEY_FILE="+d.key())
	if len(d.agents) > 0 {
		cmd.Env = append(cmd.Env, "AWA_AGENT="+d.agents[0].addr)
	}
	return cmd
}

// show runs check_awa and checks its exit code. For machine-readable formats, it prints only the first line.
func (d *demo) show(want int, args ...string) error {
	fmt.Printf("$ check_awa %s\n", strings.Join(args, " "))
	cmd := d.command("check_awa", args...)
	var out strings.Builder
	if cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr; args[1] != "table" {
		cmd.Stdout = &out
	}
	err := cmd.Run()
	line, _, _ := strings.Cut(out.String(), "\n")
	fmt.Print(strings.TrimPrefix(line+"\n", "\n"))
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		return err
	}
	if got := cmd.ProcessState.ExitCode(); got != want {
		return fmt.Errorf("check_awa ended with exit code %d, not %d", got, want)
	}
	return nil
}

// start starts an agent on a free port and waits until it listens.
func (d *demo) start(name string) error {
	args := []string{"run", "--my-name", name, "--my-host", "127.0.0.1", "--listen", "127.0.0.1:0",
		"--data-dir", filepath.Join(d.dir, name), "--key-file", d.key(), "--web", "127.0.0.1:0", "--log-format", "json"}
	if len(d.agents) == 0 {
		args = append(args, "--first")
	} else {
		args = append(args, "--join", d.agents[0].addr)
	}
	cmd := exec.Command(filepath.Join(d.bin, "awa-agent"), args...)
	cmd.Dir = d.dir                                                                   // where no configuration file is
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL} // Ctrl-C is ours to handle
	out, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	a := &agent{name: name, cmd: cmd}
	d.agents = append(d.agents, a)
	log := bufio.NewScanner(out)
	for log.Scan() {
		var line struct{ Msg, Addr string }
		switch json.Unmarshal(log.Bytes(), &line); line.Msg {
		case "web port open":
			a.web = line.Addr
		case "listening":
			a.addr = line.Addr
			go io.Copy(io.Discard, out) // ends with the agent
			return nil
		default:
			fmt.Fprintln(os.Stderr, log.Text())
		}
	}
	return fmt.Errorf("agent %s exited before it started listening", name)
}

// await waits until an agent sees n nodes online.
func (d *demo) await(n int) error {
	for {
		out, _ := d.command("check_awa", "-o", "json").Output()
		var status struct {
			Nodes []struct{ Verdict string }
		}
		json.Unmarshal(out, &status) // an agent that isn't ready yet is asked again
		if len(status.Nodes) == n {
			return nil
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-d.ctx.Done():
			return fmt.Errorf("the cluster was not complete in time: %s", out)
		}
	}
}

// awaitExit waits for a stopping agent to exit.
func (d *demo) awaitExit(a *agent) error {
	err := a.cmd.Wait()
	a.cmd = nil
	if _, ok := errors.AsType[*exec.ExitError](err); ok {
		return nil
	}
	return err
}

// end stops what still runs and removes the directory.
func (d *demo) end() error {
	var errs []error
	for _, a := range d.agents {
		if a.cmd != nil {
			errs = append(errs, a.cmd.Process.Signal(syscall.SIGTERM), d.awaitExit(a))
		}
	}
	return errors.Join(append(errs, os.RemoveAll(d.dir))...)
}
