package server

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"are-we-alive/pkg/api/internal/wire"
	"are-we-alive/pkg/awa"
)

func (h *handler) oldStatus(ctx *fasthttp.RequestCtx, _ awa.Caller) error {
	s, err := h.agent.Status(awa.StatusQuery{})
	if err != nil {
		return err
	}
	return h.answerArray(ctx, arrayOf([]any{}, s.Nodes, func(n *awa.NodeStatus) any { return wire.NewOldNode(*n) }))
}

func (h *handler) status(ctx *fasthttp.RequestCtx, _ awa.Caller) error {
	var q awa.StatusQuery
	if v := ctx.QueryArgs().Peek("cached"); len(v) > 0 {
		switch string(v) {
		case "1":
			q.Cached = true
		case "0":
		default:
			return awa.Faultf(awa.ErrBadInput, "cached=%s is not understood: use cached=1 or leave it out", awa.Clip(string(v)))
		}
	}
	if v := ctx.QueryArgs().Peek("within_ms"); len(v) > 0 {
		ms, err := strconv.ParseUint(string(v), 10, 31)
		if err != nil || ms == 0 {
			return awa.Faultf(awa.ErrBadInput, "within_ms=%s is not a time to answer in: use a number of milliseconds, or "+
				"leave it out", awa.Clip(string(v)))
		}
		q.Within = time.Duration(ms) * time.Millisecond
	}
	var err error
	if q.Nodes, err = nodeArgs(ctx); err != nil {
		return err
	}
	s, err := h.agent.Status(q)
	if err != nil {
		return err
	}
	return h.answerStatus(ctx, s, nil)
}

// nodeArgs reads the names of nodes that a request is about.
func nodeArgs(ctx *fasthttp.RequestCtx) ([]string, error) {
	var names []string
	for _, name := range ctx.QueryArgs().PeekMulti("node") {
		if err := awa.CheckName(string(name)); err != nil {
			return nil, awa.Faultf(awa.ErrBadInput, "node: %v", err)
		}
		names = append(names, string(name))
	}
	return names, nil
}

// answerStatus answers with a status, and those of its nodes that keep accepts
// (nil: all).
func (h *handler) answerStatus(ctx *fasthttp.RequestCtx, s awa.ClusterStatus, keep func(*awa.NodeStatus) bool) error {
	without := s
	without.Nodes = nil
	body := wire.NewStatusBody(without)
	return h.answerArray(ctx, arrayOf(body, s.Nodes, func(n *awa.NodeStatus) any {
		if keep != nil && !keep(n) {
			return nil
		}
		return wire.NewNodeStatus(shown(*n, len(s.Nodes) > longStatus))
	}))
}

// shown strips a node's status to keep the answer within the clients' size limit. It removes relayed reports, which
// only agents use, and the duplicate of the checks. If long is set, it also removes the output of checks that don't
// fail.
func shown(n awa.NodeStatus, long bool) awa.NodeStatus {
	if n.Self != nil && (n.Self.Hears != nil || n.Self.Checks != nil) {
		self := *n.Self
		self.Hears, self.Checks, n.Self = nil, nil, &self
	}
	if long {
		n.Checks = slices.Clone(n.Checks)
		for i, c := range n.Checks {
			if !c.State.Fails() {
				n.Checks[i].Text = ""
			}
		}
	}
	return n
}

// longStatus is the node count above which a status counts as long.
const longStatus = 1000

// view answers with what was last seen of the nodes that are not online.
func (h *handler) view(ctx *fasthttp.RequestCtx, _ awa.Caller) error {
	s, err := h.agent.Status(awa.StatusQuery{Cached: true})
	if err != nil {
		return err
	}
	return h.answerStatus(ctx, s, func(n *awa.NodeStatus) bool { return n.Verdict != awa.Online })
}

// probeTimeout limits the time that a caller can request. It fits a whole sweep (2.2 ping timeouts) at the longest
// --ping-timeout, 10 s. Refusing a request loses an opinion, which can make an unreachable node look dead.
const probeTimeout = 22 * time.Second

// maxProbe is the most node ids in a request for second opinions. One request has all nodes that did not answer.
const maxProbe = awa.MaxNodes

// probe returns a second opinion: this agent's own pings of some nodes.
func (h *handler) probe(ctx *fasthttp.RequestCtx, from awa.Caller) error {
	var b wire.ProbeBody
	if err := readBody(ctx, &b, `{"nodes":[3,7]}`); err != nil {
		return err
	}
	if len(b.Nodes) == 0 {
		return awa.Faultf(awa.ErrBadInput, `the body names no node: send the ids of some, such as {"nodes":[3,7]}`)
	}
	if len(b.Nodes) > maxProbe {
		return awa.Faultf(awa.ErrBadInput, "the body names %d nodes: at most %d are pinged for one request", len(b.Nodes),
			maxProbe)
	}
	if b.WithinMS < 0 || b.WithinMS > probeTimeout.Milliseconds() {
		return awa.Faultf(awa.ErrBadInput, "within_ms=%d is not a time to ping in: use a number of milliseconds up to %d",
			b.WithinMS, probeTimeout.Milliseconds())
	}
	if err := sameList(h.agent.Self(), from); err != nil { // ids mean something else on another list
		return err
	}
	bounded, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	slices.Sort(b.Nodes)
	ids := slices.Compact(b.Nodes)
	opinions := h.agent.Probe(bounded, ids, time.Duration(b.WithinMS)*time.Millisecond)
	body := wire.ProbeAnswer{Nodes: []wire.Opinion{}}
	return h.answerArray(ctx, arrayOf(body, opinions, func(o *awa.Opinion) any { return wire.NewOpinion(*o) }))
}
