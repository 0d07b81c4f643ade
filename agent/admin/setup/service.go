package setup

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
	"are-we-alive/agent/list/backoff"
	"are-we-alive/agent/list/replica"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
)

const (
	// upWithin is how long bringUp waits for the agent to be online.
	upWithin = 30 * time.Second
	// quietFor is how long bringUp waits before it prints what it is waiting for.
	quietFor = 3 * time.Second
)

// bringUp starts the agent and waits until the agent at addr sees it online. It then prints next and the cluster's
// table. If the agent does not come up, it prints the findings of awa-agent doctor instead. If nothing can start the
// agent, it prints how to, followed by alternative.
func (s *Server) bringUp(ctx context.Context, changed bool, addr, alternative, next string) error {
	awaitsPage := s.webNeedsRestart()
	awaitsOutbound := s.outboundNeedsRestart()
	awaitsEphemeral := s.ephemeralNeedsRestart()
	next = s.describePage() + next
	if s.Start == nil {
		if _, err := s.ping(ctx); err != nil {
			flags := words.ShellWord(s.ConfigFile)
			if s.TakeOver {
				flags += " --take-over"
			}
			_, err = fmt.Fprintf(s.Out, "systemd isn't running here, so start the agent yourself: awa-agent run --config %s\n"+
				"%s%s\n", flags, alternative, next)
			return err
		}
		if awaitsOutbound {
			const restart = "systemd isn't running here, so restart the agent yourself to apply outbound_only.\n"
			_, err := fmt.Fprint(s.Out, restart, next)
			return err
		}
		if awaitsEphemeral {
			next = "systemd isn't running here, so restart the agent yourself to apply ephemeral.\n" + next
		}
		if awaitsPage {
			next = "systemd isn't running here, so restart the agent yourself to open the page.\n" + next
		}
	}
	err := s.awaitOnline(ctx, changed || awaitsPage || awaitsOutbound || awaitsEphemeral, addr)
	if err != nil {
		fmt.Fprintln(s.Out)
		s.Doctor(ctx) // its error only counts the faults that it printed
		return err
	}
	if s.isMoving {
		s.awaitReached(ctx)
	}
	if _, err := fmt.Fprintln(s.Out, next); err != nil {
		return err
	}
	if addr != s.localAddr && s.missesAgent(ctx) { // the agent at addr would say OK
		addr = s.localAddr
	}
	return s.Check(ctx, "-o", "table", "-H", addr, "-k", s.KeyFile)
}

// awaitReached waits until the local agent has learned that others reach it at its new address. Until its next background
// sweep, it still warns of the old one.
func (s *Server) awaitReached(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*contactTimeout)
	defer cancel()
	for {
		self, _ := s.ping(ctx) // the table shows an error
		if !slices.Contains(self.Health, awa.NotReached) || backoff.Wait(ctx, time.Second/2) != nil {
			return
		}
	}
}

// missesAgent reports whether the local agent can't reach an agent that others may reach. It gives the agent time to
// get the addresses that it can't look up.
func (s *Server) missesAgent(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, contactTimeout)
	defer cancel()
	client, err := system.NewClient(s.keys, awa.RoleMember)
	if err != nil {
		return false
	}
	defer client.Close()
	isMissed := func(n awa.NodeStatus) bool {
		return n.Node.UID != "" && (n.Verdict == awa.Unreachable || (n.Verdict == awa.Offline && n.Asked == 0))
	}
	awaitsAddress := func(n awa.NodeStatus) bool { return isMissed(n) && n.Stage == awa.StageResolve }
	var seen awa.ClusterStatus
	for {
		if now, err := client.ClusterStatus(ctx, s.localAddr, false); err == nil {
			seen = now
		}
		if !slices.ContainsFunc(seen.Nodes, awaitsAddress) || backoff.Wait(ctx, time.Second/2) != nil {
			return slices.ContainsFunc(seen.Nodes, isMissed)
		}
	}
}

// awaitOnline starts the service, if there is one, and waits until the agent at addr sees the local agent online.
func (s *Server) awaitOnline(ctx context.Context, changed bool, addr string) error {
	limit := upWithin
	if s.isMoving { // its old address must be silent for a while
		limit += replica.Timing{}.WithDefaults().MoveAfter
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if s.Start != nil {
		started, err := s.Start(ctx, changed)
		switch {
		case err != nil:
			return err
		case started:
			fmt.Fprintln(s.Out, "Started the service: awa-agent")
		default:
			fmt.Fprintln(s.Out, "The service is already running: awa-agent")
		}
	}
	var last error
	began := time.Now()
	printed := false
	pauses := backoff.New(50*time.Millisecond, 500*time.Millisecond)
	for {
		err := s.SeenFrom(ctx, addr)
		if err == nil {
			return nil
		}
		if pauses.Wait(ctx) != nil { // err may only say that the time is up
			return fmt.Errorf("%s isn't online after %s: %w", s.host, words.Duration(limit), cmp.Or(last, err))
		}
		last = err
		if !printed && time.Since(began) > quietFor {
			printed = true
			s.Printf(s.Out, "Waiting for %s to be online: %s\n", s.host, err.Error())
		}
	}
}

// SeenFrom returns nil if the agent at addr sees the local agent online, and otherwise what it sees. With TakeOver, it
// also assigns the node to the local agent.
func (s *Server) SeenFrom(ctx context.Context, addr string) error {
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
	if i < 0 && s.TakeOver {
		if err := s.takeOver(ctx, client, addr, self, seen.Nodes); err != nil {
			return fmt.Errorf("take over the node %s: %w", self.Name, err)
		}
	}
	if i < 0 {
		for _, n := range seen.Nodes {
			if err := refuseWebsiteName(n.Node, self.Name); err != nil {
				return err
			}
		}
		return errors.New("it isn't on the node list")
	}
	if listed := seen.Nodes[i].Node.Host; s.isMoving && listed != s.host {
		return fmt.Errorf("it is still listed at %s", listed)
	}
	if s.isOutboundOnly && !seen.Nodes[i].Node.IsOutboundOnly() {
		return errors.New("it isn't listed as outbound-only")
	}
	if answer := seen.Nodes[i].Self; answer != nil && slices.Contains(answer.Health, awa.Unlisted) {
		return errors.New("it hasn't learned yet that it is on the node list")
	}
	if seen.Nodes[i].Verdict == awa.Online {
		return nil
	}
	all := diagnosis.Diagnose(seen, time.Now())
	own := slices.IndexFunc(all, func(f diagnosis.Finding) bool { return f.Verdict != "" && f.Nodes[0].UID == self.UID })
	if s.isOutboundOnly {
		return errors.New(all[own].Line())
	}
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
func runCheck(ctx context.Context, stdout, stderr io.Writer, args []string) error {
	program := "check_awa"
	if own, err := os.Executable(); err == nil {
		if beside, err := exec.LookPath(filepath.Join(filepath.Dir(own), program)); err == nil {
			program = beside
		}
	}
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdout = stdout
	cmd.Stderr = stderr
	err := cmd.Run()
	if _, ended := errors.AsType[*exec.ExitError](err); ended {
		return nil
	}
	return err
}
