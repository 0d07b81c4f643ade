package server

import (
	"context"
	"errors"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/wire"
)

// Locator answers the calls with which awa-agent join finds hosts that work in both directions.
type Locator interface {
	// Hosts returns the hosts under which this agent can be listed, the best first.
	Hosts(ctx context.Context) []string
	// SetHost lists this agent under host, now and after a restart.
	SetHost(ctx context.Context, host string) error
	// Reach pings addr, with a new lookup and a new connection. If addr has a name, ip is the address that answered.
	Reach(ctx context.Context, addr string) (self awa.Self, ip string, err error)
}

// reachTimeout is the timeout of the ping for POST /v1/reach.
const reachTimeout = 3 * time.Second

// locatorRoutes returns the calls that need a Locator.
func locatorRoutes() []route {
	return []route{
		{wire.PathHosts, "GET", awa.RoleMember, ourList, (*handler).listHosts},
		{wire.PathHosts, "POST", awa.RoleMember, ourList, (*handler).setHost},
		{wire.PathReach, "POST", awa.RoleMember, ourList, (*handler).reach},
	}
}

func (h *handler) listHosts(r *request) error {
	hosts := h.locator.Hosts(context.Background())
	return answer(r.RequestCtx, wire.HostsAnswer{Hosts: hosts, CallerIP: r.RemoteIP().String()})
}

func (h *handler) setHost(r *request) error {
	var b wire.HostBody
	if err := r.readBody(&b, `{"host":"10.0.0.1"}`); err != nil {
		return err
	}
	if err := errors.Join(awa.CheckHost(b.Host), awa.CheckReachable(b.Host)); err != nil {
		return badInput("%v", err)
	}
	bounded, cancel := context.WithTimeout(context.Background(), editTimeout)
	defer cancel()
	if err := h.locator.SetHost(bounded, b.Host); err != nil {
		return err
	}
	return answer(r.RequestCtx, struct{}{})
}

func (h *handler) reach(r *request) error {
	var b wire.ReachBody
	if err := r.readBody(&b, `{"addr":"10.0.0.2:25483"}`); err != nil {
		return err
	}
	host, port, err := awa.ParseAddr(b.Addr, awa.DefaultPort)
	if err != nil {
		return badInput("%v", err)
	}
	bounded, cancel := context.WithTimeout(context.Background(), reachTimeout)
	defer cancel()
	self, ip, err := h.locator.Reach(bounded, awa.Addr(host, port))
	if err == nil {
		return answer(r.RequestCtx, wire.ReachAnswer{Instance: self.Instance, IP: ip})
	}
	failure := &awa.PingError{Stage: awa.StageReply, Err: err}
	errors.As(err, &failure) // replaces failure if err has a stage
	return answer(r.RequestCtx, wire.ReachAnswer{Stage: failure.Stage, Error: failure.Err.Error()})
}

// NewStandIn makes a server that answers pings with self, and refuses other calls like an agent without a node list.
// It lets a cluster try a server's port before an agent runs there. It ignores cfg.Agent.
func NewStandIn(cfg Config, self awa.Self) *Server {
	calls := routes()
	for i := range calls {
		if calls[i].path != wire.PathPing {
			calls[i].serve = func(*handler, *request) error { return awa.NotJoined(self.Name) }
		}
	}
	cfg.Agent = standIn{self: self}
	return newAgentServer(cfg, calls)
}

// standIn has the two methods of an Agent that a ping needs.
type standIn struct {
	Agent
	self awa.Self
}

// Self implements Agent.
func (s standIn) Self() awa.Self { return s.self }

// Heard implements Agent.
func (standIn) Heard(awa.Caller) {}
