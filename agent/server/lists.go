package server

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/wire"
)

// pageChanges is the most changes that are read from the database at once. The
// agent returns fewer when they are large.
const pageChanges = 128

func (h *handler) sync(r *request) error {
	if !r.QueryArgs().Has("state") {
		return badInput("the parameter state is missing: /sync?state=-1 returns all changes")
	}
	since := r.state("state")
	limit := r.limit()
	if r.err != nil {
		return r.err
	}
	if err := h.checkDigest(r, since); err != nil {
		return err
	}
	head := &r.Response.Header
	head.Set(wire.HeaderCluster, r.self.Cluster)
	head.Set(wire.HeaderHistory, r.self.History.String())
	head.Set(wire.HeaderState, strconv.FormatUint(r.self.State, 10))
	head.Set(wire.HeaderDigest, r.self.Digest.String())
	if r.listIsOld() {
		head.Set(wire.HeaderOldList, "1")
	}
	return h.answerChanges(r, []any{}, since, limit, func(c awa.Change) (any, error) { return wire.Change(c), nil })
}

// listIsOld reports whether this agent had the health code awa.OldList when the request began.
func (r *request) listIsOld() bool {
	return r.self.LacksEdit || slices.Contains(r.self.Health, awa.OldList)
}

// checkDigest returns awa.ErrDiverged if the caller sent a digest that differs from ours at the same state.
func (h *handler) checkDigest(r *request, state uint64) error {
	theirs, err := awa.ParseDigest(r.arg("digest"))
	if err != nil {
		return badInput("the parameter digest: %v", err)
	}
	if theirs == (awa.Digest{}) {
		return nil
	}
	ours, held, err := h.agent.DigestAt(state)
	if err == nil && held && ours != theirs {
		err = awa.Faultf(awa.ErrDiverged, "the lists differ: up to change %d, agent %s has the digest %s, and the "+
			"caller %s", state, r.self.Name, ours, theirs)
	}
	return err
}

func (h *handler) changes(r *request) error {
	since := r.state("since")
	limit := r.limit()
	if r.err != nil {
		return r.err
	}
	body := wire.ChangesBody{Cluster: r.self.Cluster, History: r.self.History, State: r.self.State,
		OldList: r.listIsOld(), Changes: []wire.ChangeBody{}}
	return h.answerChanges(r, body, since, limit, func(c awa.Change) (any, error) { return wire.NewChangeBody(c) })
}

// answerChanges sends body with the changes after since, up to the state that the request found. It reads them in
// batches, so a slow client keeps no transaction open.
func (h *handler) answerChanges(r *request, body any, since uint64, limit int,
	convert func(awa.Change) (any, error)) error {
	available := max(since, r.self.State) - since
	length := min(int(available), cmp.Or(limit, math.MaxInt))
	var batch []awa.Change
	element := func(i int) (_ any, err error) {
		at := since + uint64(i)
		if !startsAfter(batch, at) {
			batch, err = h.readChanges(r.self, at, min(pageChanges, length-i))
			if err != nil {
				return nil, err
			}
		}
		c := batch[0]
		batch = batch[1:]
		return convert(c)
	}
	return h.answerArray(r.RequestCtx, array{body: body, length: length, element: element})
}

// startsAfter reports whether batch starts with the change that follows state.
func startsAfter(batch []awa.Change, state uint64) bool {
	return len(batch) > 0 && batch[0].ID == state+1
}

// readChanges returns the next changes, if this agent still has the list that it had before.
func (h *handler) readChanges(before awa.Self, at uint64, limit int) ([]awa.Change, error) {
	batch, err := h.agent.Changes(at, limit)
	if err != nil {
		return nil, err
	}
	now := h.agent.Self()
	replaced := now.Cluster != before.Cluster || now.History != before.History
	if replaced || !startsAfter(batch, at) {
		return nil, awa.Faultf(awa.ErrConflict, "the node list was replaced while change %d was read: ask again", at+1)
	}
	return batch, nil
}

// nodes answers with the node list.
func (h *handler) nodes(r *request) error {
	set, err := h.agent.Nodes()
	if err != nil {
		return err
	}
	body := wire.NodesBody{Cluster: set.Cluster, History: set.History, State: set.State, OldList: r.listIsOld(),
		Nodes: []awa.Node{}}
	return h.answerArray(r.RequestCtx, arrayOf(body, set.Nodes, func(n *awa.Node) any { return n }))
}
