package replica

import "context"

// Servers of the original program have no uid and ask for nothing: they take each change in its turn, by a push. The
// leader of a cluster without a key hands them what they lack.

// noteOriginal notes the state of a server of the original program.
func (r *Replica) noteOriginal(addr string, state uint64) {
	r.note(addr, func(p *peer) { p.wants = state + 1 })
	if state < r.list.State() {
		wake(r.wakeOriginals)
	}
}

// pushToOriginals hands the originals what they lack, whenever one says so and when the list has grown, until ctx ends.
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

// pushEach pushes the changes that an original lacks in their order, until one is refused.
func (r *Replica) pushEach(ctx context.Context, addr string) {
	last := r.list.State()
	for id := r.peer(addr).wants; id > 0 && id <= last && r.push(ctx, addr, id) == nil; id++ {
		r.note(addr, func(p *peer) { p.wants = id + 1 })
	}
}
