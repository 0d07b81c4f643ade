package daemon

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"are-we-alive/agent/list/consensus"
	"are-we-alive/agent/list/replica"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
)

// obtainList joins a cluster or starts a new one, unless the data directory already has a list.
func (d *Daemon) obtainList(ctx context.Context) error {
	if m := d.store.Meta(); m.Cluster != "" {
		if d.cfg.First {
			d.log.Info("--first is ignored: the agent already has a node list", "cluster", m.Cluster)
		}
		return nil
	}
	if len(d.cfg.Join) > 0 {
		joined, err := d.join(ctx)
		if err != nil {
			return err
		}
		if joined {
			return nil
		}
	}
	if err := consensus.Bootstrap(d.store); err != nil {
		return fmt.Errorf("start a new cluster: %w", err)
	}
	d.log.Info("started a new cluster", "cluster", d.store.Meta().Cluster)
	return nil
}

// completeJoin fetches the rest of a partial list. If that is slow, the agent counts as waiting for other servers, so that
// systemd doesn't give up on its start.
func (d *Daemon) completeJoin(ctx context.Context) error {
	slow := time.AfterFunc(joinTimeout, func() { d.recordJoinFailure("it is still fetching the changes") })
	defer slow.Stop()
	return replica.CompleteJoin(ctx, d.replicaConfig())
}

// joinTimeout is the initial timeout for each agent to join. It is short, so that an agent that is down does not delay
// the start of a new cluster.
const joinTimeout = 2 * time.Second

// join fetches the list from an agent in Config.Join and reports whether it succeeded. Without Config.First it retries
// until it does. With First it gives up after one round, unless an agent has a different key and so may have a list.
// Such an agent blocks a new cluster, even if it goes silent, until it answers that it has no list.
func (d *Daemon) join(ctx context.Context) (joined bool, err error) {
	otherKey := map[string]bool{} // by address; true if this agent is the one that lacks a key
	cfg := d.replicaConfig()
	return replica.Join(ctx, cfg, joinTimeout, func(tried []replica.FailedContact, pause time.Duration) (again bool) {
		var all []string
		for _, t := range tried {
			all = append(all, t.String())
			switch {
			case trust.IsKeyRefused(t.Err):
				otherKey[t.Addr] = d.keys == nil || !errors.Is(t.Err, awa.ErrPlainHTTP)
			case errors.Is(t.Err, awa.ErrNotJoined):
				delete(otherKey, t.Addr)
			}
		}
		text := strings.Join(all, ", ")
		if d.cfg.First && len(otherKey) == 0 {
			d.log.Warn("no agent to join sent a node list: starting a new cluster", "tried", text)
			return false
		}
		d.recordJoinFailure(text)
		lacksKey := slices.Contains(slices.Collect(maps.Values(otherKey)), true)
		d.log.Warn("not joined yet, trying again: "+joinAdvice(tried, lacksKey), "tried", text,
			"wait", pause.Round(time.Millisecond))
		return true
	})
}

// joinAdvice returns the remedy when no agent to join has sent a list. lacksKey means that one of them has a key that
// this agent lacks.
func joinAdvice(tried []replica.FailedContact, lacksKey bool) string {
	switch {
	case lacksKey:
		return "copy the key file from an agent to join, and run systemctl reload awa-agent"
	case slices.ContainsFunc(tried, func(t replica.FailedContact) bool { return errors.Is(t.Err, awa.ErrNotJoined) }):
		return "no agent to join has a node list: start one that has, or start a new cluster with --first"
	}
	return "is an agent to join running, and is its address right?"
}
