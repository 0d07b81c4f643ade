package replica

import (
	"context"
	"net"
	"slices"

	"are-we-alive/agent/list/consensus"
	"are-we-alive/pkg/awa"
)

// A clone that boots while its original is off looks like a server with a new name and address, and takes the node.
// When the original returns, other agents give the node back to it. It can't ask for that itself: if it is a voter,
// the clone gets its changes.

// byGiveBack is the author of that edit.
const byGiveBack = "the return of the original"

// giveBack lists a node at addr, where a second process with its uid runs, if a server with another name has moved the
// node away from there.
func (r *Replica) giveBack(ctx context.Context, n awa.Node, addr string) {
	if _, holder := r.whoAnswers(ctx, n); !slices.Contains(holder.Health, awa.OtherName) {
		return
	}
	from, by := r.lastMove(n)
	if from != addr || by == byGiveBack {
		return
	}
	host, port, _ := net.SplitHostPort(addr) // it was on the list
	fields := map[string]any{"id": n.ID, "name": n.Name, "host": host, "port": port, "by": byGiveBack}
	r.editNode(ctx, n, "gave a node back to its original, which a clone had replaced", awa.Update, fields)
}

// lastMove returns the address that a node had before its present one, and who changed it. Both are "" if unknown.
func (r *Replica) lastMove(node awa.Node) (from, by string) {
	var addr string
	err := consensus.EachChange(r.list, r.list.State(), func(c awa.Change) {
		if n, author, _, err := c.Node(); err == nil && n.ID == node.ID && n.Addr() != addr {
			from = addr
			by = author
			addr = n.Addr()
		}
	})
	if err != nil {
		return "", ""
	}
	return from, by
}
