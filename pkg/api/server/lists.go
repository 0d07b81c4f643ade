package server

import (
	"strconv"

	"github.com/valyala/fasthttp"

	"are-we-alive/pkg/api/internal/wire"
	"are-we-alive/pkg/awa"
)

// pageChanges is the most changes that are read from the database at once. The
// agent returns fewer when they are large.
const pageChanges = 128

func (h *handler) sync(ctx *fasthttp.RequestCtx, from awa.Caller) error {
	if !ctx.QueryArgs().Has("state") {
		return awa.Faultf(awa.ErrBadInput, "the parameter state is missing: /sync?state=-1 returns all changes")
	}
	log, err := h.changesAfter(ctx, "state", from)
	if err != nil {
		return err
	}
	if err := h.follows(ctx, log); err != nil {
		return err
	}
	ctx.Response.Header.Set(wire.HeaderCluster, log.of.Cluster)
	ctx.Response.Header.Set(wire.HeaderHistory, log.of.History.String())
	ctx.Response.Header.Set(wire.HeaderState, strconv.FormatUint(log.of.State, 10))
	if log.of.State == log.state { // otherwise the digest is of the state before
		ctx.Response.Header.Set(wire.HeaderDigest, log.of.Digest.String())
	}
	return h.answerPages(ctx, result{}, func() pages {
		return log.pages([]any{}, func(c awa.Change) (any, error) { return wire.Change(c), nil })
	})
}

// follows returns awa.ErrDiverged if the caller sent a digest that differs from ours at the same state.
func (h *handler) follows(ctx *fasthttp.RequestCtx, log changeLog) error {
	theirs, err := awa.ParseDigest(string(ctx.QueryArgs().Peek("digest")))
	if err != nil {
		return awa.Faultf(awa.ErrBadInput, "the parameter digest: %v", err)
	}
	if theirs == (awa.Digest{}) {
		return nil
	}
	ours, held, err := h.agent.DigestAt(log.since)
	if err == nil && held && ours != theirs {
		err = awa.Faultf(awa.ErrDiverged, "the lists differ: up to change %d, agent %s has the digest %s, and the "+
			"caller %s", log.since, log.of.Name, ours, theirs)
	}
	return err
}

func (h *handler) changes(ctx *fasthttp.RequestCtx, from awa.Caller) error {
	log, err := h.changesAfter(ctx, "since", from)
	if err != nil {
		return err
	}
	body := wire.ChangesBody{Cluster: log.of.Cluster, History: log.of.History, State: log.of.State,
		Changes: []wire.ChangeBody{}}
	return h.answerPages(ctx, result{}, func() pages {
		return log.pages(body, func(c awa.Change) (any, error) { return wire.NewChangeBody(c) })
	})
}

// nodes answers with the node list.
func (h *handler) nodes(ctx *fasthttp.RequestCtx, from awa.Caller) error {
	if err := sameList(h.agent.Self(), from); err != nil {
		return err
	}
	set, err := h.agent.Nodes()
	if err != nil {
		return err
	}
	body := wire.NodesBody{Cluster: set.Cluster, History: set.History, State: set.State,
		Nodes: []awa.Node{}}
	return answerList(h, ctx, body, set.Nodes, func(n *awa.Node) any { return n })
}

// resultOf returns the result for a slice. All answers made from that slice share it.
func resultOf[T any](all []T) result {
	if len(all) == 0 {
		return result{}
	}
	return result{&all[0], len(all) * nodeBytes}
}

// changeLog is the requested range of changes. The range is fixed when the request arrives.
type changeLog struct {
	agent Agent
	of    awa.Self // the list's owner; State is the state that the answer reports
	state uint64   // the state that of.Digest belongs to
	since uint64
	until uint64 // the last change
	first []awa.Change
}

// changesAfter returns the requested changes. param names the query parameter with the starting state.
func (h *handler) changesAfter(ctx *fasthttp.RequestCtx, param string, from awa.Caller) (changeLog, error) {
	since, err := stateArg(ctx, param)
	if err != nil {
		return changeLog{}, err
	}
	limit, err := limitArg(ctx)
	if err != nil {
		return changeLog{}, err
	}
	l := changeLog{agent: h.agent, of: h.agent.Self(), since: since}
	l.state = l.of.State
	if err := sameList(l.of, from); err != nil {
		return changeLog{}, err
	}
	most := pageChanges
	if limit > 0 {
		most = min(most, limit)
	}
	h.turn.do(func() { l.first, err = h.agent.Changes(since, most) })
	if err != nil {
		return changeLog{}, err
	}
	if n := len(l.first); n > 0 {
		l.of.State = max(l.of.State, l.first[n-1].ID) // the list may have grown since Self
	}
	l.until = l.of.State
	if limit > 0 && l.until > since {
		l.until = min(l.until, since+min(uint64(limit), l.until-since))
	}
	return l, nil
}

// pages returns the pages of body with the changes, each as element converts it.
func (l changeLog) pages(body any, element func(awa.Change) (any, error)) pages {
	at, batch := l.since, l.first
	l.first = nil // a client that doesn't read keeps one batch in memory
	return jsonPages(body, func() (_ any, err error) {
		if len(batch) == 0 && at < l.until {
			batch, err = l.read(at)
		}
		if len(batch) == 0 {
			return nil, err
		}
		c := batch[0]
		at, batch = c.ID, batch[1:]
		return element(c)
	})
}

// read reads the next changes of the same list.
func (l changeLog) read(at uint64) ([]awa.Change, error) {
	batch, err := l.agent.Changes(at, int(min(pageChanges, l.until-at)))
	if err != nil {
		return nil, err
	}
	if len(batch) == 0 || batch[0].ID != at+1 {
		return nil, awa.Faultf(awa.ErrConflict, "the list was cut before change %d while it was read: ask again", at+1)
	}
	if now := l.agent.Self(); now.Cluster != l.of.Cluster || now.History != l.of.History {
		return nil, awa.Faultf(awa.ErrConflict, "the node list was replaced while it was read (now %s, before %s): "+
			"ask again", now.History, l.of.History)
	}
	return batch, nil
}
