package replica

import (
	"context"
	"slices"

	"are-we-alive/pkg/awa"
)

// byReopening is the author that the change history shows when an agent reaches a node again over a closed path.
const byReopening = "the return of the path"

// reopenPaths removes the nodes that this agent reaches again from the closed paths of its own node.
func (r *Replica) reopenPaths(ctx context.Context) {
	own, _ := r.list.Agent(r.uid)
	closed := StillClosedPaths(own, r.list.Node, r.cfg.Seen)
	if len(closed) == len(own.ClosedPaths()) || r.Leader() == "" || r.IsCopy() {
		return
	}
	fields := map[string]any{
		"id": own.ID, "name": own.Name, "host": own.Host, "port": own.Port, awa.KeyClosedPaths: nil, "by": byReopening,
	}
	if len(closed) > 0 {
		fields[awa.KeyClosedPaths] = closed
	}
	r.editNode(ctx, own, "a path that was accepted as closed works again", awa.Update, fields)
}

// StillClosedPaths returns the closed paths of this agent's node, without the nodes that answer it again or have left
// the list. nodeOf looks up a node by its id, and seen is Config.Seen.
func StillClosedPaths(own awa.Node, nodeOf func(id uint64) (awa.Node, bool), seen func(awa.Node) (Seen, bool)) []uint64 {
	return slices.DeleteFunc(own.ClosedPaths(), func(id uint64) bool {
		peer, isListed := nodeOf(id)
		s, _ := seen(peer)
		return !isListed || s.Answers
	})
}
