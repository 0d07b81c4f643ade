package setup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"are-we-alive/agent/admin/doctor"
	"are-we-alive/agent/host"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/trust"
)

// Peer is an address at which an agent of the cluster may answer.
type Peer struct {
	Text string // as the user wrote it
	Host string
	Port awa.Port
}

func (p Peer) addr() string { return awa.Addr(p.Host, p.Port) }

// contact is the agent through which this server joins.
type contact struct {
	Peer
	self awa.Self
}

// contactTimeout is how long the server to join at may take to answer.
const contactTimeout = 5 * time.Second

// findContact returns the first of peers at which an agent with a node list answers.
func (s *Server) findContact(ctx context.Context, keys []trust.Key, peers []Peer) (contact, error) {
	// Two servers can have the same address, each on a network of its own.
	own := host.Addresses()
	others := slices.DeleteFunc(slices.Clone(peers), func(p Peer) bool { return slices.Contains(own, p.Host) })
	if len(others) > 0 {
		peers = others
	}
	c, failures := firstThatWorks(ctx, peers, func(ctx context.Context, p Peer) (contact, error) {
		self, err := pingOnce(ctx, keys, p.addr(), contactTimeout)
		if err == nil && self.Cluster == "" {
			err = awa.ErrNotJoined
		}
		return contact{p, self}, err
	})
	if failures == nil {
		return c, nil
	}
	furthest := 0
	for i, err := range failures {
		if progress(err) > progress(failures[furthest]) {
			furthest = i
		}
	}
	return contact{}, s.contactFailure(peers[furthest], failures[furthest])
}

// progress ranks a failed ping by how far it got. The failure that got furthest is the one to fix.
func progress(err error) int {
	failure, ok := errors.AsType[*awa.PingError](err)
	switch {
	case ok && failure.Stage == awa.StageResolve:
		return 0
	case awa.CauseOf(err) == awa.CauseRefused:
		return 2
	case ok && failure.Stage == awa.StageConnect:
		return 1
	}
	return 3
}

// contactFailure returns the diagnosis of a failed ping of p, as an error.
func (s *Server) contactFailure(p Peer, err error) error {
	switch {
	case awa.CauseOf(err) == awa.CauseOtherKey:
		return fmt.Errorf("the token doesn't match the cluster of %s: on %[1]s, run awa-agent init --show-join", p.Text)
	case errors.Is(err, awa.ErrNotJoined):
		return fmt.Errorf("%s has no node list yet: on %[1]s, run awa-agent init", p.Text)
	}
	st := awa.ClusterStatus{
		Agent:    s.host,
		Answered: true, // somebody is logged in to this server, so it is not cut off
		Nodes:    []awa.NodeStatus{doctor.FailedContact(awa.Node{Name: p.Host, Host: p.Host, Port: p.Port}, err)},
	}
	f := diagnosis.Diagnose(st, time.Now())[0]
	return fmt.Errorf("%s (%w). %s", f.Line(), err, f.Advice())
}

// firstThatWorks tries all candidates at once, and returns the result of the first in their order that succeeds. If
// none does, it returns the error of each. There must be a candidate.
func firstThatWorks[C, R any](ctx context.Context, candidates []C,
	try func(context.Context, C) (R, error)) (result R, failures []error) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	results := make([]R, len(candidates))
	outcomes := make([]chan error, len(candidates))
	for i, candidate := range candidates {
		outcomes[i] = make(chan error, 1)
		running.Go(func() {
			var err error
			results[i], err = try(ctx, candidate)
			outcomes[i] <- err
		})
	}
	for i, outcome := range outcomes {
		err := <-outcome
		if err == nil {
			return results[i], nil
		}
		failures = append(failures, err)
	}
	return result, failures
}
