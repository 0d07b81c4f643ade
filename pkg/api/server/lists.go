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
	ctx.Response.Header.Set(wire.HeaderDigest, log.of.Digest.String())
	return h.answerArray(ctx, log.array([]any{}, func(c awa.Change) (any, error) { return wire.Change(c), nil }))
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
	return h.answerArray(ctx, log.array(body, func(c awa.Change) (any, error) { return wire.NewChangeBody(c) }))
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
	return h.answerArray(ctx, arrayOf(body, set.Nodes, func(n *awa.Node) any { return n }))
}

// changeLog is the requested range of changes. The range is fixed when the request arrives.
type changeLog struct {
	agent Agent
	of    awa.Self // the list's owner, when the request arrived
	since uint64
	until uint64 // the last change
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
	l.until = max(since, l.of.State)
	if limit > 0 {
		l.until = min(l.until, since+uint64(limit))
	}
	return l, sameList(l.of, from)
}

// array returns body with the changes, each as convert returns it. It keeps one batch in memory.
func (l changeLog) array(body any, convert func(awa.Change) (any, error)) array {
	var batch []awa.Change
	return array{body: body, length: int(l.until - l.since), element: func(i int) (_ any, err error) {
		if at := l.since + uint64(i); len(batch) == 0 || batch[0].ID != at+1 {
			if batch, err = l.read(at); err != nil {
				return nil, err
			}
		}
		c := batch[0]
		batch = batch[1:]
		return convert(c)
	}}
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
