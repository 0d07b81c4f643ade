package replica

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/backoff"
	"are-we-alive/pkg/consensus"
)

// Tried is a contact that was asked for its list, and why it did not send one.
type Tried struct {
	Addr string
	Err  error // awa.ErrNotJoined when it holds none itself
}

func (t Tried) String() string { return fmt.Sprintf("%s (%v)", t.Addr, t.Err) }

// Join fetches the list from one of the contacts, asked in random order, and reports whether
// it is here. While none sends one it calls failed with why, and asks them again after a pause, which
// grows, unless failed returns false. In the first round each contact may take as long as patience.
func Join(ctx context.Context, cfg Config, patience time.Duration,
	failed func(tried []Tried, pause time.Duration) (again bool)) (joined bool, err error) {
	for pauses := newJoinPauses(); ; patience = syncTimeout {
		joined, tried := joinAny(ctx, cfg, patience)
		if joined || ctx.Err() != nil {
			return joined, ctx.Err()
		}
		pause := pauses.Next()
		if !failed(tried, pause) {
			return false, nil
		}
		if err := backoff.Wait(ctx, pause); err != nil {
			return false, err
		}
	}
}

// joinAny asks the contacts in random order until one has the list, and waits
// for each for so long.
func joinAny(ctx context.Context, cfg Config, patience time.Duration) (joined bool, tried []Tried) {
	for _, i := range rand.Perm(len(cfg.Contacts)) {
		addr := cfg.Contacts[i]
		err := joinFrom(ctx, cfg, addr, patience)
		if err == nil || ctx.Err() != nil {
			return err == nil, tried
		}
		tried = append(tried, Tried{addr, err})
	}
	return false, tried
}

// newJoinPauses returns the pauses before the contacts are asked again.
func newJoinPauses() *backoff.Backoff { return backoff.New(time.Second, 30*time.Second) }

func joinFrom(ctx context.Context, cfg Config, addr string, patience time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	set, err := cfg.Peers.Sync(ctx, addr, awa.Position{}, page)
	if err != nil {
		return err
	}
	if set.Cluster == "" {
		return awa.NotJoined("")
	}
	if err := consensus.Forget(cfg.List, cfg.Dir); err != nil {
		return err
	}
	if err := cfg.List.Init(translated(cfg.List, set)); err != nil {
		return err
	}
	cfg.Log.Info("joined", "from", addr, "cluster", set.Cluster, "state", set.State)
	if cfg.List.State() < set.State {
		pull(ctx, cfg, addr) // if that fails, pings show soon who has the rest
	}
	return nil
}

// Meet asks the contacts, in random order, what they hold, again with growing
// pauses while none answers: this agent may have been away while all others
// moved. It fails with awa.ErrOtherCluster when one belongs to a cluster that
// was bootstrapped apart.
func (r *Replica) Meet(ctx context.Context) error {
	for pauses := newJoinPauses(); ; {
		met := 0
		var failed []string
		for _, i := range rand.Perm(len(r.cfg.Contacts)) {
			addr := r.cfg.Contacts[i]
			self, err := r.ping(ctx, addr)
			switch m := r.list.Meta(); {
			case err != nil:
				failed = append(failed, fmt.Sprintf("%s (%v)", addr, err))
			case self.UID == r.uid && self.Instance == r.cfg.Instance: // all agents may have the same contacts
			case self.Cluster != "" && self.Cluster != m.Cluster && self.Digest != (awa.Digest{}) && r.alone():
				met++
				r.Answered(addr, self) // reconcile looks which of the two stays
			case self.Cluster != "" && self.Cluster != m.Cluster:
				return awa.Faultf(awa.ErrOtherCluster, "agent %s at %s belongs to cluster %s, this server to %s: to move "+
					"it, start it with an empty data directory", self.Name, addr, self.Cluster, m.Cluster)
			default:
				met++
				r.Answered(addr, self)
			}
		}
		if met > 0 || len(failed) == 0 || ctx.Err() != nil {
			return nil
		}
		wait := pauses.Next()
		r.log.Warn("none of the agents to join was reached, trying again",
			"tried", strings.Join(failed, ", "), "wait", wait.Round(time.Millisecond))
		if backoff.Wait(ctx, wait) != nil {
			return nil
		}
	}
}

func (r *Replica) ping(ctx context.Context, addr string) (awa.Self, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return r.cfg.Peers.Ping(ctx, addr, true)
}
