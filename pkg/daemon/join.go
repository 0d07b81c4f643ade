package daemon

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/consensus"
	"are-we-alive/pkg/replica"
	"are-we-alive/pkg/trust"
)

// obtainList gets the list that the directory lacks, or begins one.
func (d *Daemon) obtainList(ctx context.Context) error {
	if m := d.store.Meta(); m.Cluster != "" {
		if d.cfg.First {
			d.log.Info("--first is ignored: the agent already has a node list", "cluster", m.Cluster)
		}
		return nil
	}
	if len(d.cfg.Join) > 0 {
		if joined, err := d.join(ctx); joined || err != nil {
			return err
		}
	}
	if err := consensus.Bootstrap(d.store, d.replicaConfig().Dir); err != nil {
		return fmt.Errorf("start a new cluster: %w", err)
	}
	d.log.Info("started a new cluster", "cluster", d.store.Meta().Cluster)
	return nil
}

// joinPatience is how long each agent to join may take at first. One that is down must not keep the
// first agent of a new cluster waiting for long.
const joinPatience = 2 * time.Second

// join gets the list from an agent to join, and reports whether it has. Without Config.First it asks until
// one sends it. With it, an agent that has another key keeps this one from beginning a cluster: it may well
// have a list. That holds while it is silent too, until it says that it has none.
func (d *Daemon) join(ctx context.Context) (joined bool, err error) {
	otherKey := map[string]bool{} // by address: whether it is this agent that lacks a key
	return replica.Join(ctx, d.replicaConfig(), joinPatience, func(tried []replica.Tried, pause time.Duration) (again bool) {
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
		d.notJoined(text)
		lacksKey := slices.Contains(slices.Collect(maps.Values(otherKey)), true)
		d.log.Warn("not joined yet, trying again: "+joinAdvice(tried, lacksKey), "tried", text,
			"wait", pause.Round(time.Millisecond))
		return true
	})
}

// joinAdvice says what to do when no agent to join has sent its list. lacksKey: one of them has a key
// that this agent lacks.
func joinAdvice(tried []replica.Tried, lacksKey bool) string {
	switch {
	case lacksKey:
		return "copy the key file from an agent to join, and run systemctl reload awa-agent"
	case slices.ContainsFunc(tried, func(t replica.Tried) bool { return errors.Is(t.Err, awa.ErrNotJoined) }):
		return "no agent to join has a node list: start one that has, or start a new cluster with --first"
	}
	return "is an agent to join running, and is its address right?"
}
