package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/backoff"
	"are-we-alive/pkg/command"
)

const (
	// upWithin is how long bringUp waits for the agent to be online.
	upWithin = 30 * time.Second
	// quietFor is how long bringUp waits before it prints what it is waiting for.
	quietFor = 3 * time.Second
)

// bringUp starts the agent and waits until the agent at addr (the local agent if "") sees it online. It then calls done
// and prints the cluster table.
func (s *setup) bringUp(ctx context.Context, std streams, changed bool, addr string, done func() error) error {
	addr = cmp.Or(addr, s.own)
	limited, cancel := context.WithTimeout(ctx, upWithin)
	defer cancel()
	if s.start != nil {
		started, err := s.start(limited, changed)
		if err != nil {
			return s.notUp(ctx, std, err)
		}
		say := "Started the service: awa-agent"
		if !started {
			say = "The service runs already: awa-agent"
		}
		fmt.Fprintln(std.out, say)
	} else if _, err := s.ping(ctx); err != nil {
		fmt.Fprintf(std.out, "No systemd runs here, so start the agent yourself: awa-agent run --config %s\n",
			command.Quote(s.configFile))
		return done()
	}
	var last error
	began, said := time.Now(), false
	if backoff.Poll(limited, 50*time.Millisecond, 500*time.Millisecond, func() bool {
		err := s.seenFrom(limited, addr)
		if err == nil || last == nil || limited.Err() == nil {
			last = err
		}
		if err != nil && !said && time.Since(began) > quietFor {
			said = true
			fmt.Fprintf(std.out, "Waiting for %s to be online: %v\n", s.host, err)
		}
		return err == nil
	}) != nil {
		return s.notUp(ctx, std, fmt.Errorf("%s isn't online after %s: %w", s.host, upWithin, last))
	}
	if err := done(); err != nil {
		return err
	}
	return s.check(ctx, std, "-o", "table", "-H", addr, "-k", s.keyFile)
}

// notUp prints the findings of awa-agent doctor for an agent that failed to come up, and returns err.
func (s *setup) notUp(ctx context.Context, std streams, err error) error {
	fmt.Fprintln(std.out)
	s.doctor(ctx, std) // its error only counts the faults that it printed
	return err
}

// seenFrom returns nil if the agent at addr sees the local agent online, and otherwise the reason.
func (s *setup) seenFrom(ctx context.Context, addr string) error {
	self, err := s.ping(ctx)
	if err != nil {
		return err
	}
	client, err := clientOf(s.keys, awa.RoleMember)
	if err != nil {
		return err
	}
	defer client.Close()
	seen, err := client.ClusterStatus(ctx, addr, false)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(seen.Nodes, func(n awa.NodeStatus) bool { return n.Node.UID == self.UID })
	switch {
	case i < 0 && s.status != nil:
		return fmt.Errorf("it isn't on the node list (%s)", s.status(ctx))
	case i < 0:
		return errors.New("it isn't on the node list")
	case seen.Nodes[i].Verdict != awa.Online:
		n := seen.Nodes[i]
		cause := fmt.Errorf("%s: %s", n.Stage, n.Error)
		if n.Stage == awa.StageResolve {
			return nameless(seen.Agent, n.Node.Host, cause)
		}
		return firewalled(seen.Agent, n.Node.Host, n.Node.Port, cause)
	}
	return nil
}

// startUnit enables and starts the service.
func startUnit(ctx context.Context, changed bool) (started bool, err error) {
	began := time.Now()
	if out, err := exec.CommandContext(ctx, "systemctl", "enable", "awa-agent").CombinedOutput(); err != nil {
		return false, fmt.Errorf("the service can't be enabled: %s", bytes.TrimSpace(out))
	}
	if !changed && exec.CommandContext(ctx, "systemctl", "is-active", "--quiet", "awa-agent").Run() == nil {
		return false, nil
	}
	out, err := exec.CommandContext(ctx, "systemctl", "restart", "awa-agent").CombinedOutput()
	switch {
	case err == nil:
		return true, nil
	case ctx.Err() != nil:
		return false, fmt.Errorf("the service hasn't started after %s", time.Since(began).Round(time.Second))
	}
	exec.CommandContext(ctx, "journalctl", "--sync").Run()
	cause, _ := exec.CommandContext(ctx, "journalctl", "--unit=awa-agent", "--priority=err", "--output=cat",
		"--lines=1", "--quiet", fmt.Sprintf("--since=@%d", began.Unix())).Output()
	if len(cause) > 0 {
		out = bytes.TrimPrefix(cause, []byte("awa-agent: "))
	}
	return false, fmt.Errorf("the service doesn't start: %s", bytes.TrimSpace(out))
}

// unitStatus returns the service's status line in systemctl status.
func unitStatus(ctx context.Context) string {
	out, _ := exec.CommandContext(ctx, "systemctl", "show", "--value", "--property=StatusText", "awa-agent").Output()
	return string(bytes.TrimSpace(out))
}

// runCheck runs check_awa from this program's directory, or otherwise from PATH. It ignores the exit code, which
// describes the cluster.
func runCheck(ctx context.Context, std streams, args ...string) error {
	program := "check_awa"
	if own, err := os.Executable(); err == nil {
		if beside, err := exec.LookPath(filepath.Join(filepath.Dir(own), program)); err == nil {
			program = beside
		}
	}
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdout, cmd.Stderr = std.out, std.err
	err := cmd.Run()
	if _, ended := errors.AsType[*exec.ExitError](err); ended {
		return nil
	}
	return err
}
