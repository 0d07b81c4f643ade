package replica

import "context"

// Servers that run the original program have no uid and never fetch changes. They accept only pushes,
// in order. The leader of a cluster without a key pushes the changes that they lack.

// noteOriginal notes the state of a server of the original program.
func (r *Replica) noteOriginal(addr string, state uint64) {
	r.note(addr, func(p *peer) { p.wants = state + 1 })
	if state < r.list.State() {
		wake(r.wakeOriginals)
	}
}

// pushToOriginals pushes missing changes to the original servers whenever one reports an old state or
// the list grows, until ctx ends.
func (r *Replica) pushToOriginals(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.wakeOriginals:
		}
		for _, n := range r.list.Nodes() {
			if n.UID == "" && r.IsLeader() {
				r.pushEach(ctx, n.Addr())
			}
		}
	}
}

// pushEach pushes missing changes to one original server in order, until a push fails.
func (r *Replica) pushEach(ctx context.Context, addr string) {
	last := r.list.State()
	for id := r.peer(addr).wants; id > 0 && id <= last && r.push(ctx, addr, id) == nil; id++ {
		r.note(addr, func(p *peer) { p.wants = id + 1 })
	}
}
