package replica

import (
	"context"
	"sync"
	"time"
)

// An agent whose network has just come up has not heard of anything yet. So before a leader decides, it pings the agents
// that have neither answered nor called this process: once for each term, because it needed the network to be elected. A
// sole voter needs no network for that, and asks again before later edits.

// unheardRoundTTL is how long a sole voter trusts that those agents are still silent.
const unheardRoundTTL = time.Second

// unheardRound is the last round of askUnheard.
type unheardRound struct {
	mu    sync.Mutex // held during a round
	term  uint64     // 0 if the round no longer counts
	ended time.Time
}

// askUnheard pings the agents that this leader has not heard from, unless its last round still counts. It takes as long
// as one ping.
func (r *Replica) askUnheard(ctx context.Context) {
	r.unheardRound.mu.Lock()
	defer r.unheardRound.mu.Unlock()
	_, term, _ := r.raft.Leader()
	expired := r.list.Meta().OnlyVoter() && time.Since(r.unheardRound.ended) >= unheardRoundTTL
	if term == r.unheardRound.term && !expired {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), distantPingTimeout) // other edits rely on this round
	defer cancel()
	r.pingAll(ctx, r.unheard())
	r.unheardRound.term = term
	r.unheardRound.ended = time.Now()
}

// resetUnheardRound makes the next askUnheard ask, because the list may have agents that it has not asked yet.
func (r *Replica) resetUnheardRound() {
	r.unheardRound.mu.Lock()
	defer r.unheardRound.mu.Unlock()
	r.unheardRound.term = 0
}

// unheard returns the addresses of the listed agents that this process has not heard from. If it has heard from none,
// the contacts are among them.
func (r *Replica) unheard() (addrs []string) {
	agents := r.otherAgents()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range agents {
		if p := r.peers.all[n.UID]; p == nil || p.list.at.IsZero() {
			addrs = append(addrs, n.Addr())
		}
	}
	if len(addrs) == len(agents) {
		addrs = append(addrs, r.cfg.Contacts...)
	}
	return addrs
}
