package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"are-we-alive/agent/admin/system"
	"are-we-alive/agent/host/command"
	"are-we-alive/agent/list/backoff"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

const (
	// upWithin is how long bringUp waits for the agent to be online.
	upWithin = 30 * time.Second
	// quietFor is how long bringUp waits before it prints what it is waiting for.
	quietFor = 3 * time.Second
)

// bringUp starts the agent and waits until the agent at addr sees it online. It then prints next and the cluster's
// table. If the agent does not come up, it prints the findings of awa-agent doctor instead.
func (s *setup) bringUp(ctx context.Context, std streams, changed bool, addr, next string) error {
	if s.start == nil {
		if _, err := s.ping(ctx); err != nil {
			_, err = fmt.Fprintf(std.out, "No systemd runs here, so start the agent yourself: awa-agent run --config %s\n%s\n",
				command.Quote(s.configFile), next)
			return err
		}
	}
	err := s.awaitOnline(ctx, std.out, changed, addr)
	if err != nil {
		fmt.Fprintln(std.out)
		s.doctor(ctx, std) // its error only counts the faults that it printed
		return err
	}
	if _, err := fmt.Fprintln(std.out, next); err != nil {
		return err
	}
	return s.check(ctx, std, "-o", "table", "-H", addr, "-k", s.keyFile)
}

// awaitOnline starts the service, if there is one, and waits until the agent at addr sees the local agent online.
func (s *setup) awaitOnline(ctx context.Context, out io.Writer, changed bool, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, upWithin)
	defer cancel()
	if s.start != nil {
		switch started, err := s.start(ctx, changed); {
		case err != nil:
			return err
		case started:
			fmt.Fprintln(out, "Started the service: awa-agent")
		default:
			fmt.Fprintln(out, "The service runs already: awa-agent")
		}
	}
	var last error
	began, said := time.Now(), false
	for pauses := backoff.New(50*time.Millisecond, 500*time.Millisecond); ; {
		err := s.seenFrom(ctx, addr)
		if err == nil {
			return nil
		}
		if pauses.Wait(ctx) != nil { // err may only say that the time is up
			return fmt.Errorf("%s isn't online after %s: %w", s.host, upWithin, cmp.Or(last, err))
		}
		if last = err; !said && time.Since(began) > quietFor {
			said = true
			printf(out, "Waiting for %s to be online: %s\n", s.host, err.Error())
		}
	}
}

// seenFrom returns nil if the agent at addr sees the local agent online, and otherwise what it sees.
func (s *setup) seenFrom(ctx context.Context, addr string) error {
	self, err := s.ping(ctx)
	if err != nil {
		return err
	}
	client, err := system.NewClient(s.keys, awa.RoleMember)
	if err != nil {
		return err
	}
	defer client.Close()
	seen, err := client.ClusterStatus(ctx, addr, false)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(seen.Nodes, func(n awa.NodeStatus) bool { return n.Node.UID == self.UID })
	if i < 0 {
		return errors.New("it isn't on the node list")
	}
	if seen.Nodes[i].Verdict == awa.Online {
		return nil
	}
	all := diagnosis.Diagnose(seen, time.Now())
	own := slices.IndexFunc(all, func(f diagnosis.Finding) bool { return f.Verdict != "" && f.Nodes[0].UID == self.UID })
	return fmt.Errorf("%s (at %s)", all[own].Line(), seen.Nodes[i].Node.Addr())
}

// startUnit enables and starts the service.
func startUnit(ctx context.Context, changed bool) (started bool, err error) {
	if out, err := exec.CommandContext(ctx, "systemctl", "enable", "awa-agent").CombinedOutput(); err != nil {
		return false, fmt.Errorf("the service can't be enabled: %s", bytes.TrimSpace(out))
	}
	if !changed && exec.CommandContext(ctx, "systemctl", "is-active", "--quiet", "awa-agent").Run() == nil {
		return false, nil
	}
	if exec.CommandContext(ctx, "systemctl", "restart", "awa-agent").Run() != nil {
		return false, errors.New("the service doesn't start: fix the faults above, or see journalctl -u awa-agent")
	}
	return true, nil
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
