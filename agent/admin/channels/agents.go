package channels

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"are-we-alive/agent/admin/system"
	"are-we-alive/agent/list/backoff"
	"are-we-alive/agent/notify"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

const (
	askWithin       = 3 * time.Second
	reloadWithin    = 10 * time.Second
	concurrentPings = 200
	namesPerCall    = 100 // as many as fit in a request
)

// Asker asks agents for their channels, as *api.Client does.
type Asker interface {
	Ping(ctx context.Context, addr string, fresh bool) (awa.Self, error)
	ClusterStatus(ctx context.Context, addr string, cached bool, nodes ...string) (awa.ClusterStatus, error)
}

func has(self awa.Self, id string) bool {
	return slices.ContainsFunc(self.Channels, func(c awa.Channel) bool { return c.ID == id })
}

// IsIn reports whether an agent has the channel.
func (c Channel) IsIn(self awa.Self) bool {
	return !slices.ContainsFunc(c.Targets, func(t notify.Target) bool { return !has(self, t.URL.ID()) })
}

// IDs returns the ids of the channel's targets.
func (c Channel) IDs() (ids []string) {
	for _, t := range c.Targets {
		ids = append(ids, t.URL.ID())
	}
	return ids
}

// ErrCantReload means that the agent's process is unknown, so it can't be signaled.
var ErrCantReload = errors.New("the agent is not run by systemd")

// errSignal is in the error of a reload that didn't reach the agent.
var errSignal = errors.New("the agent can't be reloaded")

func canReload(s Server) bool { return s.IsService || (s.Here && system.HerePID() > 0) }

// signal tells a server's agent to read its configuration.
func signal(ctx context.Context, s Server) error {
	switch pid := system.HerePID(); {
	case s.Here && pid > 0:
		if err := syscall.Kill(pid, syscall.SIGHUP); err != nil {
			return fmt.Errorf("%w: %w", errSignal, err)
		}
	case s.IsService:
		if out, err := exec.CommandContext(ctx, "systemctl", "reload", "awa-agent").CombinedOutput(); err != nil {
			return fmt.Errorf("%w: systemctl reload awa-agent fails: %s", errSignal, bytes.TrimSpace(out))
		}
	default:
		return ErrCantReload
	}
	return nil
}

// Reload makes a server's agent read its configuration, and waits until its answer is as wanted.
func Reload(ctx context.Context, s Server, isDone func(awa.Self) bool) error {
	ctx, cancel := context.WithTimeout(ctx, reloadWithin)
	defer cancel()
	if err := signal(ctx, s); err != nil {
		return err
	}
	for backoff.Wait(ctx, 100*time.Millisecond) == nil {
		if self, err := s.Member.Ping(ctx, s.Addr, false); err == nil && isDone(self) {
			return nil
		}
	}
	return errors.New("the agent was reloaded, but hasn't applied the change: awa-agent doctor shows why")
}

// Agent is what is known of the channels of an agent.
type Agent struct {
	Name string
	// Self is nil if its channels are unknown: it is offline, or has some and can't be called from here.
	Self *awa.Self
	// Notifies is set if it is known to have a channel.
	Notifies bool

	Site           string
	IsOutboundOnly bool
	// ContactOf names the outbound-only agents that are known to report to this one.
	ContactOf []string
}

// All returns all agents, and the name of the one at addr.
func All(ctx context.Context, ask Asker, addr string) (all []Agent, own string, err error) {
	sweeping, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	status, err := ask.ClusterStatus(sweeping, addr, false) // the last sweep may be older than another server's change
	if err != nil {
		return nil, "", err
	}
	return AgentsOf(ctx, ask, addr, status), status.Agent, nil
}

// AgentsOf returns the agents in the status of the agent at addr. It pings them, because a status has no channels.
func AgentsOf(ctx context.Context, ask Asker, addr string, status awa.ClusterStatus) []Agent {
	nodes := slices.DeleteFunc(slices.Clone(status.Nodes), func(n awa.NodeStatus) bool { return n.Node.UID == "" })
	all := make([]Agent, len(nodes))
	var outboundOnly []string
	for _, n := range nodes {
		if n.Node.IsOutboundOnly() {
			outboundOnly = append(outboundOnly, n.Node.Name)
		}
	}
	var pings errgroup.Group
	pings.SetLimit(concurrentPings)
	for i, n := range nodes {
		pings.Go(func() error {
			var contactOf []string
			switch {
			case n.Node.Name == status.Agent:
				n.Self = answerAt(ctx, ask, addr, n)
				contactOf = reportersIn(status)
			case n.Self != nil && !n.Node.IsOutboundOnly():
				n.Self = answerAt(ctx, ask, n.Node.Addr(), n)
				contactOf = reportersTo(ctx, ask, n.Node.Addr(), outboundOnly)
				if slices.Contains(outboundOnly, status.Agent) && isFirsthand(n) { // perhaps not at its listed address
					contactOf = append(contactOf, status.Agent)
				}
			}
			all[i] = agentOf(n, contactOf)
			return nil
		})
	}
	pings.Wait()
	return all
}

// answerAt returns the answer of a node's agent at addr, or else the one in its status.
func answerAt(ctx context.Context, ask Asker, addr string, n awa.NodeStatus) *awa.Self {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	if self, err := ask.Ping(ctx, addr, false); err == nil && self.UID == n.Node.UID {
		return &self
	}
	return n.Self
}

// reportersTo returns the outbound-only agents that report to the agent at addr.
func reportersTo(ctx context.Context, ask Asker, addr string, outboundOnly []string) []string {
	if len(outboundOnly) == 0 {
		return nil
	}
	if len(outboundOnly) > namesPerCall {
		outboundOnly = nil // all nodes
	}
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	status, _ := ask.ClusterStatus(ctx, addr, true, outboundOnly...) // without an answer, none is known
	return reportersIn(status)
}

// reportersIn returns the outbound-only agents that report to the agent of a status.
func reportersIn(status awa.ClusterStatus) (names []string) {
	for _, n := range status.Nodes {
		if n.Node.IsOutboundOnly() && isFirsthand(n) && n.Node.Name != status.Agent {
			names = append(names, n.Node.Name)
		}
	}
	return names
}

func isFirsthand(n awa.NodeStatus) bool { return n.Verdict == awa.Online && len(n.ReportedBy) == 0 }

func agentOf(n awa.NodeStatus, contactOf []string) Agent {
	a := Agent{Name: n.Node.Name, Self: n.Self, Site: diagnosis.SiteOf(&n.Node),
		IsOutboundOnly: n.Node.IsOutboundOnly(), ContactOf: contactOf}
	if n.Self == nil {
		return a
	}
	a.Notifies = n.Self.NotifyURLs || n.Self.Notifies
	if n.Self.NotifyURLs && n.Self.Channels == nil {
		a.Self = nil
	}
	return a
}

// WithAnswer returns the agents with a ping answer of the named one, which it adds if necessary.
func WithAnswer(agents []Agent, name string, self awa.Self) []Agent {
	i := slices.IndexFunc(agents, func(a Agent) bool { return a.Name == name })
	if i < 0 {
		return append(agents, Agent{Name: name, Self: &self})
	}
	agents[i].Self = &self
	return agents
}
