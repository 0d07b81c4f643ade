package replica

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"are-we-alive/pkg/awa"
)

// maxInFlight limits how many requests to other agents one operation runs concurrently.
const maxInFlight = 64

// dial opens a Raft stream to the agent with a uid. It implements consensus.Config.Dial.
func (r *Replica) dial(ctx context.Context, uid string) (net.Conn, error) {
	addr := r.addrOf(uid)
	if addr == "" {
		return nil, awa.Faultf(awa.ErrUnknownNode, "no node of the list has the uid %s", uid)
	}
	return r.cfg.Peers.DialRaft(ctx, addr, uid)
}

// pingAgents pings the agents with the given uids for at most a second, and returns the answers of the agents that have
// this agent's history. It implements consensus.Config.Ask.
func (r *Replica) pingAgents(ctx context.Context, fresh bool, uids ...string) []awa.Self {
	answers := r.pingAgentsOfAnyHistory(ctx, fresh, uids...)
	return slices.DeleteFunc(answers, func(self awa.Self) bool { return !r.isOwnHistory(self.Cluster, self.History) })
}

// pingAgentsOfAnyHistory pings the agents with the given uids for at most a second. It returns the answers of those
// that belong to this cluster, whichever history of the node list they have.
func (r *Replica) pingAgentsOfAnyHistory(ctx context.Context, fresh bool, uids ...string) []awa.Self {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return askAll(uids, func(uid string) (awa.Self, bool) {
		addr := r.addrOf(uid)
		if uid == r.uid || addr == "" || ctx.Err() != nil {
			return awa.Self{}, false
		}
		self, err := r.cfg.Peers.Ping(ctx, addr, fresh)
		return self, err == nil && self.UID == uid && self.Cluster == r.list.Meta().Cluster
	})
}

// distantPingTimeout is how long ping waits for a connection that is making progress: three round trips of up to 800 ms.
const distantPingTimeout = 2400 * time.Millisecond

// ping pings an address over a new connection. It waits a second, or distantPingTimeout for a distant agent.
func (r *Replica) ping(ctx context.Context, addr string) (awa.Self, error) {
	extended, cancelExtended := context.WithTimeout(ctx, distantPingTimeout)
	defer cancelExtended()
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	self, err := r.cfg.Peers.Ping(ctx, addr, true)
	if pending, ok := errors.AsType[awa.Overtime](err); ok {
		return pending.Await(extended)
	}
	return self, err
}

// pingResult is the answer to a ping at addr.
type pingResult struct {
	awa.Self
	addr string
}

// pingAll pings addresses concurrently, and records and returns the answers.
func (r *Replica) pingAll(ctx context.Context, addrs []string) []pingResult {
	return askAll(addrs, func(addr string) (pingResult, bool) {
		self, err := r.ping(ctx, addr)
		if err == nil {
			r.RecordAnswer(addr, self)
		}
		return pingResult{self, addr}, err == nil
	})
}

// askAll calls ask for the agents concurrently and returns the ok answers, in the order of agents.
func askAll[Agent, Answer any](agents []Agent, ask func(Agent) (a Answer, ok bool)) (answers []Answer) {
	got := make([]*Answer, len(agents))
	var all errgroup.Group
	all.SetLimit(maxInFlight)
	for i, agent := range agents {
		all.Go(func() error {
			if a, ok := ask(agent); ok {
				got[i] = &a
			}
			return nil
		})
	}
	all.Wait()
	for _, a := range got {
		if a != nil {
			answers = append(answers, *a)
		}
	}
	return answers
}
