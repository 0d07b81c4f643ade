package server

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"net"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/goccy/go-json"
	"github.com/valyala/fasthttp"

	"are-we-alive/pkg/api/internal/wire"
	"are-we-alive/pkg/awa"
)

// Agent is the part of the agent that the server needs. All methods are called concurrently. An *awa.Fault is sent to
// the client. Other errors are logged and answered as internal errors.
type Agent interface {
	// Self answers a ping.
	Self() awa.Self
	// Fits returns why an edit does not fit into the list, or nil.
	Fits(e awa.ParsedEdit) error
	// Heard is called for each request that another agent sent.
	Heard(from awa.Caller)
	// Status returns what this agent sees of the nodes.
	Status(q awa.StatusQuery) (awa.ClusterStatus, error)
	// Changes returns up to limit changes after a state, in order. It returns fewer if they are large, but at least one
	// if any exist. It holds no lock or transaction after it returns.
	Changes(since uint64, limit int) ([]awa.Change, error)
	// DigestAt returns the list's digest at a state. held is false if the list has not reached that state.
	DigestAt(state uint64) (d awa.Digest, held bool, err error)
	// Nodes returns the node list. Its nodes are shared and not modified.
	Nodes() (awa.NodeSet, error)
	// Push applies a committed change. applied is false if the agent already had it.
	Push(from awa.Caller, c awa.Change) (applied bool, err error)
	// Edit submits an edit, and returns when it is decided. hops counts the forwards so far.
	Edit(ctx context.Context, e awa.ParsedEdit, hops int) (uint64, awa.Node, error)
	// Probe pings nodes by id, skipping unknown ids. within limits the time; 0 means one ping timeout.
	Probe(ctx context.Context, ids []uint64, within time.Duration) []awa.Opinion
	// Events returns one page of events, with this agent's name.
	Events(q awa.EventQuery) (awa.EventSet, error)
	// Availability returns the fraction of time that each node was online.
	Availability() ([]awa.NodeShare, error)
	// Goodbye records that an agent is being stopped.
	Goodbye(from awa.Caller, why awa.StopReason)
	// Notify sends a notification that another agent could not. It returns awa.ErrNotReachable if it fails too.
	Notify(ctx context.Context, from awa.Caller, n awa.Notice) error
	// AcceptRaft returns why no Raft stream is accepted now, or nil.
	AcceptRaft() error
	// RaftStream takes over a Raft stream that was accepted.
	RaftStream(conn net.Conn)
}

// handler serves the API from an Agent.
type handler struct {
	*Server
	calls []route
	agent Agent
	role  func(tls.ConnectionState) (awa.Role, bool) // nil: everybody may do everything
	hosts func() []string                            // see Config.Hosts; may be nil
}

// route is one call of the interface, and the role that it needs.
type route struct {
	path, method string
	role         awa.Role
	serve        func(*handler, *fasthttp.RequestCtx, awa.Caller) error
}

// routes returns all calls of the API.
func routes() []route {
	const get, post = fasthttp.MethodGet, fasthttp.MethodPost
	const check, member = awa.RoleCheck, awa.RoleMember
	return []route{
		{wire.PathPing, get, check, (*handler).ping},
		{wire.PathStatus, get, check, (*handler).oldStatus},
		{wire.PathSync, get, check, (*handler).sync},
		{wire.PathPush, post, member, (*handler).push},
		{wire.PathStatus1, get, check, (*handler).status},
		{wire.PathNodes, get, check, (*handler).nodes},
		{wire.PathChanges, get, check, (*handler).changes},
		{wire.PathChanges, post, member, (*handler).edit},
		{wire.PathProbe, post, member, (*handler).probe},
		{wire.PathView, get, check, (*handler).view},
		{wire.PathRaft, post, member, (*handler).raft},
		{wire.PathEvents, get, check, (*handler).events},
		{wire.PathAvailability, get, check, (*handler).availability},
		{wire.PathGoodbye, post, member, (*handler).goodbye},
		{wire.PathNotify, post, member, (*handler).notify},
		{wire.PathNotified, get, member, (*handler).notified},
		{wire.PathNotified, post, member, (*handler).notified},
	}
}

// serve finds the call and answers it.
func (h *handler) serve(ctx *fasthttp.RequestCtx) error {
	r, role, err := h.admit(ctx)
	if role != "" { // without a role, the request's content is ignored
		if page := refusePage(ctx, false, h.isOwn); page != nil {
			err = page
		}
	}
	var from awa.Caller
	if err == nil && role == awa.RoleMember { // a read-only client can't claim to be an agent
		from, err = wire.CallerOf(func(name string) string { return string(ctx.Request.Header.Peek(name)) })
	}
	if err == nil {
		err = r.serve(h, ctx, from)
		from.IP = ctx.RemoteIP().String()
		if from.UID != "" { // after serving, because a push may just have caught this agent up
			h.agent.Heard(from)
		}
	}
	return err
}

// broken answers an unreadable request. A client without a role gets only the usual refusal.
func (h *handler) broken(ctx *fasthttp.RequestCtx, err error) {
	if _, nobody := h.roleOf(ctx); nobody != nil {
		h.refuse(ctx, nobody)
		return
	}
	h.unreadable(ctx, err)
}

// find finds a call; a HEAD is a GET.
func (h *handler) find(path, method string, ctx *fasthttp.RequestCtx) (route, error) {
	allow := ""
	for _, r := range h.calls {
		switch {
		case r.path != path:
		case r.method == method, r.method == fasthttp.MethodGet && method == fasthttp.MethodHead:
			return r, nil
		case allow == "":
			allow = r.method
		default:
			allow += ", " + r.method
		}
	}
	if allow == "" {
		return route{}, awa.Faultf(wire.CodeNotFound, "there is no %s here: see the list of calls in the documentation",
			awa.Clip(path))
	}
	ctx.Response.Header.Set(fasthttp.HeaderAllow, allow)
	return route{}, awa.Faultf(wire.CodeMethod, "%s does not take %s: use %s", path, awa.Clip(method), allow)
}

// The media types of answers.
const (
	jsonType  = "application/json"
	plainText = "text/plain; charset=utf-8"
)

// answer sends v as JSON.
func answer(ctx *fasthttp.RequestCtx, v any) error {
	b, err := wire.Encode(v)
	if err != nil {
		return err
	}
	ctx.SetContentType(jsonType)
	ctx.Response.SetBodyRaw(b)
	return nil
}

func (h *handler) ping(ctx *fasthttp.RequestCtx, _ awa.Caller) error {
	return answer(ctx, wire.PingBody{Status: h.agent.Self()})
}

// sameList refuses a caller with a different cluster or history. It accepts a caller that has no list yet.
func sameList(self awa.Self, from awa.Caller) error {
	switch {
	case self.Cluster == "":
		return awa.NotJoined(self.Name)
	case from.Cluster == "":
		return nil
	case from.Cluster != self.Cluster:
		return awa.Faultf(awa.ErrOtherCluster, "agent %s belongs to cluster %s, the caller to %s: to move a server, "+
			"empty its data directory and use --join", self.Name, self.Cluster, from.Cluster)
	case from.History != self.History:
		return awa.Faultf(awa.ErrOtherHistory, "agent %s has node list %s, the caller %s: one of them was recovered "+
			"or restored",
			self.Name, self.History, from.History)
	}
	return nil
}

// agentsOnly is sameList for a call that only agents can make.
func agentsOnly(ctx *fasthttp.RequestCtx, self awa.Self, from awa.Caller) error {
	if from.UID == "" {
		return awa.Faultf(awa.ErrBadInput, "%s is for agents among themselves: the header %s is missing", ctx.Path(),
			wire.HeaderUID)
	}
	return sameList(self, from)
}

// stateArg parses a state parameter. -1, 0 and a missing parameter all mean before the first change.
func stateArg(ctx *fasthttp.RequestCtx, name string) (uint64, error) {
	s := string(ctx.QueryArgs().Peek(name))
	if !ctx.QueryArgs().Has(name) || s == "-1" {
		return 0, nil
	}
	n, err := strconv.ParseUint(s, 10, 63)
	if err != nil {
		return 0, awa.Faultf(awa.ErrBadInput, "%s=%s is not a state: use a whole number from -1 to %d", name, awa.Clip(s),
			int64(1<<63-1))
	}
	return n, nil
}

func limitArg(ctx *fasthttp.RequestCtx) (int, error) {
	if !ctx.QueryArgs().Has("limit") {
		return 0, nil
	}
	s := string(ctx.QueryArgs().Peek("limit"))
	n, err := strconv.ParseUint(s, 10, 31)
	if err != nil || n == 0 {
		return 0, awa.Faultf(awa.ErrBadInput, "limit=%s is not a limit: use a whole number from 1", awa.Clip(s))
	}
	return int(n), nil
}

func (h *handler) push(ctx *fasthttp.RequestCtx, from awa.Caller) error {
	var b wire.PushBody
	if err := readBody(ctx, &b, `{"id":13,"action":"CREATE","data":"{…}"}`); err != nil {
		return err
	}
	if b.ID == 0 {
		return awa.Faultf(awa.ErrBadInput, "the body has no id of a change: send one such as "+
			"{\"id\":13,\"action\":\"CREATE\",\"data\":\"{…}\"}")
	}
	if err := sameList(h.agent.Self(), from); err != nil {
		return err
	}
	var applied bool
	var err error
	if from.Cluster == "" {
		applied, err = h.claim(ctx, b)
	} else {
		applied, err = h.decided(from, b)
	}
	if err != nil {
		return err
	}
	text := wire.PushHeld
	if applied {
		text = wire.PushApplied
	}
	ctx.SetContentType(plainText)
	ctx.SetBodyString(text)
	return nil
}

// decided takes a change from an agent of this list.
func (h *handler) decided(from awa.Caller, b wire.PushBody) (applied bool, err error) {
	c := awa.Change{ID: b.ID, Action: b.Action, Data: b.Data, Index: b.Index, Term: b.Term, Key: b.Key}
	if _, _, _, err := c.Node(); err != nil {
		return false, err
	}
	return h.agent.Push(from, c)
}

// claim handles an uncommitted change from the original program, whose servers number their own edits and push them to
// all agents. claim submits it as an edit that must get exactly that number, because two different changes with one
// number would make the lists diverge permanently.
func (h *handler) claim(ctx *fasthttp.RequestCtx, b wire.PushBody) (applied bool, err error) {
	sum := sha256.Sum256([]byte(string(b.Action) + " " + b.Data))
	e := awa.Edit{Action: b.Action, Data: []byte(b.Data), ID: b.ID, Key: fmt.Sprintf("push-%d-%x", b.ID, sum)}
	held, err := h.agent.Changes(b.ID-1, 1)
	if err != nil {
		return false, err
	}
	if len(held) > 0 && (held[0].Key == e.Key || held[0].Action == b.Action && held[0].Data == b.Data) {
		return false, nil
	}
	_, err = h.submit(ctx, e, 0, false)
	return err == nil, err
}

// editTimeout is how long to wait for an edit's outcome.
const editTimeout = 10 * time.Second

// maxHops limits how often an edit is forwarded. It allows two relays on the way to the leader.
const maxHops = 3

func (h *handler) edit(ctx *fasthttp.RequestCtx, from awa.Caller) error {
	var b wire.EditBody
	if err := readBody(ctx, &b, `{"action":"CREATE","data":{"name":"n1","host":"10.0.0.1","port":"25483"}}`); err != nil {
		return err
	}
	hops := 0
	if s := string(ctx.Request.Header.Peek(wire.HeaderHops)); s != "" {
		n, err := strconv.ParseUint(s, 10, 8)
		if err != nil {
			return awa.Faultf(awa.ErrBadInput, "the header %s must be a number", wire.HeaderHops)
		}
		hops = int(n)
	}
	if hops > maxHops {
		return awa.Faultf(awa.ErrNoMajority, "the change was passed on %d times and found no leader: try again", hops)
	}
	if from.Cluster != "" {
		if self := h.agent.Self(); self.Cluster != "" {
			if err := sameList(self, from); err != nil {
				return err
			}
		}
	}
	a, err := h.submit(ctx, awa.Edit{
		Action: b.Action, Data: append([]byte(nil),
			b.Data...), Key: string(ctx.Request.Header.Peek(wire.HeaderKey)), ID: b.ID, IfChanged: b.IfChanged,
	}, hops, from.UID != "")
	if err != nil {
		return err
	}
	return answer(ctx, a)
}

// submit submits an edit, and returns when it is decided. It records the client's address next to the author, unless
// another agent forwarded the edit and has already done so.
func (h *handler) submit(ctx *fasthttp.RequestCtx, e awa.Edit, hops int, passedOn bool) (wire.EditAnswer, error) {
	p, err := e.Parse()
	if err == nil && !passedOn {
		p = p.From(ctx.RemoteIP().String())
	}
	if err == nil {
		p, err = p.Stamped(ctx.RemoteIP().String(), time.Now())
	}
	if err == nil {
		err = h.agent.Fits(p)
	}
	if err != nil {
		return wire.EditAnswer{}, err
	}
	bounded, cancel := context.WithTimeout(context.Background(), editTimeout)
	defer cancel()
	id, node, err := h.agent.Edit(bounded, p, hops)
	if err != nil || e.Action == awa.Delete {
		return wire.EditAnswer{ID: id}, err
	}
	return wire.EditAnswer{ID: id, Node: &node}, nil
}

// readBody decodes the JSON request body. like is an example body for the error message.
func readBody(ctx *fasthttp.RequestCtx, to any, like string) error {
	body := ctx.PostBody()
	if len(body) == 0 {
		return awa.Faultf(awa.ErrBadInput, "the body is empty: send one such as %s", like)
	}
	if !utf8.Valid(body) || json.Unmarshal(body, to) != nil {
		return awa.Faultf(awa.ErrBadInput, "the body is not the JSON that is expected: send one such as %s", like)
	}
	return nil
}

func (h *handler) raft(ctx *fasthttp.RequestCtx, from awa.Caller) error {
	if string(ctx.Request.Header.Peek(fasthttp.HeaderUpgrade)) != wire.RaftProtocol {
		return awa.Faultf(awa.ErrBadInput, "%s is for agents among themselves: it needs the header Upgrade: %s",
			wire.PathRaft, wire.RaftProtocol)
	}
	self := h.agent.Self()
	if err := agentsOnly(ctx, self, from); err != nil {
		return err
	}
	if to := string(ctx.Request.Header.Peek(wire.HeaderTo)); to != self.UID {
		return awa.Faultf(awa.ErrOtherAgent, "node %s answers with the uid %s instead of %s: the node list has a "+
			"wrong address", self.Name, self.UID, awa.Clip(to))
	}
	if err := h.agent.AcceptRaft(); err != nil {
		return err
	}
	ctx.SetStatusCode(fasthttp.StatusSwitchingProtocols)
	ctx.Response.Header.Set(fasthttp.HeaderConnection, "Upgrade")
	ctx.Response.Header.Set(fasthttp.HeaderUpgrade, wire.RaftProtocol)
	state := ctx.TLSConnectionState()
	ctx.Hijack(func(conn net.Conn) {
		if h.role != nil {
			conn = keyedConn{conn, *state, h.role}
		}
		h.agent.RaftStream(conn)
	})
	return nil
}
