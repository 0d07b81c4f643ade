package api

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/api/internal/wire"
	"are-we-alive/pkg/awa"
)

// ClientConfig configures a Client's identity and connection limits.
type ClientConfig struct {
	// Caller returns the calling agent. It is nil for a monitoring client.
	Caller func() awa.Caller
	// MaxIdle limits the idle connections; 0 means 2,000. Each costs about 6 KiB on both sides, or with TLS 15 KiB on
	// the client and 23 KiB on the server. Every sweep reopens the connections that were not kept.
	MaxIdle int
	// MaxOpen limits the file descriptors of all connections, including pending ones, idle ones and Raft streams; 0
	// means no limit. At the limit, a call closes the longest-idle connection, or waits if none is idle. If it times
	// out while waiting, it fails with awa.ErrShortage.
	MaxOpen int
	// MaxHeld limits the sum of idle connections and pending StartPing and StartConnect attempts; 0 means no limit. It
	// is enforced by closing idle connections. Attempts never wait.
	MaxHeld int
	// KeepIdle is how long an unused connection is kept, 2 minutes when 0. It
	// must be shorter than the server's idle time (3 minutes).
	KeepIdle time.Duration
	// Names caches host name lookups, and can be shared by clients. If it is nil, the client has its own cache.
	Names *Names
	// Dial opens a connection to an IP address; nil is net.Dialer's.
	Dial Dial
	// Secure, if not nil, secures each new connection, for example with a TLS handshake. addr is the dialed host:port,
	// and uid is the expected agent, or "" for any. Secure must return when ctx ends, and close conn if it fails. Its
	// errors get awa.StageTLS. So do later read and write errors that wrap an awa.Code, because in TLS 1.3 a refusal
	// arrives with the first answer.
	Secure func(ctx context.Context, conn net.Conn, addr, uid string) (net.Conn, error)
}

// Dial opens a connection, as net.Dialer.DialContext does.
type Dial func(ctx context.Context, network, addr string) (net.Conn, error)

// Client calls agents. Addresses are host:port. A call ends with its context, or after MaxTime at the latest. The error
// is an *awa.PingError if no agent answered, and an *awa.Fault if the agent refused. An *awa.PingError with
// awa.ErrShortage is a local problem, not the agent's. An answer that is invalid or exceeds its Bound is an
// *awa.PingError with awa.StageReply and awa.ErrNoAgent. Client is safe for concurrent use.
type Client struct {
	cfg       ClientConfig
	pool      pool
	permits   *permits
	names     *Names
	connector *connector // nil if every dial needs its own goroutine
	readers   sync.Pool  // *bufio.Reader
}

// NewClient makes a client; it opens nothing yet.
func NewClient(cfg ClientConfig) *Client {
	cfg.MaxIdle = cmp.Or(cfg.MaxIdle, 2000)
	cfg.KeepIdle = cmp.Or(cfg.KeepIdle, 2*time.Minute)
	var own *connector
	if cfg.Dial == nil && cfg.MaxOpen == 0 {
		own = new(connector)
	}
	if cfg.Dial == nil {
		cfg.Dial = new(net.Dialer).DialContext
	}
	c := &Client{cfg: cfg, connector: own, names: cfg.Names,
		pool: pool{most: cfg.MaxIdle, keep: cfg.KeepIdle, room: cmp.Or(cfg.MaxHeld, math.MaxInt)}}
	if c.names == nil {
		c.names = NewNames(nil)
	}
	c.permits = newPermits(cfg.MaxOpen, c.pool.dropOldest)
	c.pool.wanted = c.permits.wanted
	return c
}

// Close closes the idle connections; those in use close after their call.
func (c *Client) Close() {
	if c.cfg.Names == nil {
		c.names.Close()
	}
	c.connector.close()
	c.pool.close(true)
}

// CloseIdle closes the idle connections, and those in use after their call, so
// that the next calls open new ones.
func (c *Client) CloseIdle() { c.pool.close(false) }

// decode reads an answer's JSON.
func decode(r *response, to any) error {
	if err := json.Unmarshal(r.body, to); err != nil {
		if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Field != "" {
			return fmt.Errorf("%w (in its JSON %s can't be a %s)", errNoAgent, awa.CleanText(wrong.Field),
				awa.CleanText(wrong.Value))
		}
		return errNoAgent
	}
	return nil
}

// ask makes a call and decodes the JSON answer into a B, which read converts and checks. On error, result is zero.
func ask[B, T any](ctx context.Context, c *Client, addr string, req request,
	read func(B, *response) (T, error)) (result T, err error) {
	err = c.call(ctx, addr, req, func(r *response) error {
		var body B
		if err := decode(r, &body); err != nil {
			return err
		}
		v, wrong := read(body, r)
		if wrong == nil {
			result = v
		}
		return notOurs(wrong)
	})
	return result, err
}

// onTheWay is the part of the caller's time that is reserved for receiving and reading the answer.
const onTheWay = 100 * time.Millisecond

// ClusterStatus returns an agent's view of the cluster. If cached is set, the agent returns its last background sweep
// instead of running a new one. If nodes are named, it pings and returns only those, omitting unknown names. Nodes that
// could not be pinged before ctx ends are awa.Unjudged.
func (c *Client) ClusterStatus(ctx context.Context, addr string, cached bool,
	nodes ...string) (awa.ClusterStatus, error) {
	query := url.Values{}
	if cached {
		query.Set("cached", "1")
	}
	if end, ok := ctx.Deadline(); ok && !cached {
		// A partial answer in time is better than none.
		query.Set("within_ms", strconv.FormatInt(max(1, (time.Until(end)-onTheWay).Milliseconds()), 10))
	}
	if len(nodes) > 0 {
		query["node"] = nodes
	}
	return ask(ctx, c, addr, request{path: wire.PathStatus1, query: query.Encode(), bound: StatusBound()}, readStatus)
}

// View returns an agent's last view of the cluster, with only the nodes that are not online.
func (c *Client) View(ctx context.Context, addr string) (awa.ClusterStatus, error) {
	return ask(ctx, c, addr, request{path: wire.PathView, bound: StatusBound()}, readStatus)
}

func readStatus(body wire.StatusBody, _ *response) (awa.ClusterStatus, error) {
	if body.Agent == "" {
		return awa.ClusterStatus{}, errNoAgent
	}
	s := body.Status()
	return s, s.Check()
}

// Probe asks an agent to ping the nodes with the given ids. within limits the time; 0 means one ping timeout. The
// result omits nodes that the agent knows nothing about.
func (c *Client) Probe(ctx context.Context, addr string, ids []uint64, within time.Duration) ([]awa.Opinion, error) {
	req := request{
		method: methodPost, path: wire.PathProbe, bound: ProbeBound(len(ids)),
		body: wire.ProbeBody{Nodes: ids, WithinMS: within.Milliseconds()},
	}
	return ask(ctx, c, addr, req, func(body wire.ProbeAnswer, _ *response) ([]awa.Opinion, error) {
		all := body.Opinions()
		return all, awa.CheckOpinions(all, ids)
	})
}

// Sync returns up to limit changes after a list position. It never returns more than MaxChanges, even if limit is 0;
// call it again for more. awa.ErrDiverged means that the agent's list has a different digest at that state. A zero
// digest is not compared.
func (c *Client) Sync(ctx context.Context, addr string, since awa.Position, limit int) (awa.ChangeSet, error) {
	return c.sync(ctx, addr, since, limit, false)
}

// Fetch is like Sync, but accepts any cluster and history. It is for an agent that has no list yet, or is about to
// replace its list.
func (c *Client) Fetch(ctx context.Context, addr string, since awa.Position, limit int) (awa.ChangeSet, error) {
	return c.sync(ctx, addr, since, limit, true)
}

func (c *Client) sync(ctx context.Context, addr string, since awa.Position, limit int,
	newcomer bool) (awa.ChangeSet, error) {
	limit = page(limit)
	req := request{path: wire.PathSync, query: fmt.Sprintf("state=%d&limit=%d", since.State, limit),
		bound: ChangesBound(limit), newcomer: newcomer}
	if since.Digest != (awa.Digest{}) {
		req.query += "&digest=" + since.Digest.String()
	}
	return ask(ctx, c, addr, req, func(all []wire.Change, r *response) (a awa.ChangeSet, err error) {
		a.Cluster = r.value(wire.HeaderCluster)
		if a.History, err = awa.ParseHistory(r.value(wire.HeaderHistory)); err != nil {
			return a, err
		}
		if a.State, err = strconv.ParseUint(r.value(wire.HeaderState), 10, 64); err != nil {
			return a, fmt.Errorf("the header %s must be a number", wire.HeaderState)
		}
		if a.Digest, err = awa.ParseDigest(r.value(wire.HeaderDigest)); err != nil {
			return a, err
		}
		a.Changes = make([]awa.Change, len(all))
		for i := range all {
			a.Changes[i] = awa.Change(all[i])
		}
		return a, a.Check(since.State, limit)
	})
}

// Push sends a change to an agent. awa.ErrGap means that the agent lacks an earlier change.
func (c *Client) Push(ctx context.Context, addr string, ch awa.Change) error {
	return c.call(ctx, addr, request{
		method: methodPost, path: wire.PathPush, bound: PushBound(),
		body: wire.PushBody{ID: ch.ID, Action: ch.Action, Data: ch.Data, Index: ch.Index, Term: ch.Term, Key: ch.Key},
	}, func(r *response) error {
		switch strings.TrimSpace(string(r.body)) {
		case wire.PushApplied, wire.PushHeld:
			return nil
		}
		return notOurs(errors.New("unexpected reply to a change"))
	})
}

// Edit sends an edit to an agent, which forwards it to the leader. hops counts the forwards so far. After a DELETE the
// returned node is zero. Edit never retries. After an error with awa.StageReply, which includes an answer that doesn't
// match the edit, the edit may have been applied, whatever a retry returns. The edit's key makes a retry safe.
func (c *Client) Edit(ctx context.Context, addr string, e awa.Edit, hops int) (uint64, awa.Node, error) {
	req := request{
		method: methodPost, path: wire.PathChanges, bound: EditBound(),
		body: wire.EditBody{Action: e.Action, Data: json.RawMessage(e.Data), ID: e.ID,
			IfChanged: e.IfChanged}, key: e.Key, hops: hops, once: true,
	}
	answer, err := ask(ctx, c, addr, req, func(a wire.EditAnswer, _ *response) (wire.EditAnswer, error) {
		return a, e.CheckOutcome(a.ID, a.Node)
	})
	if answer.Node == nil {
		return answer.ID, awa.Node{}, err
	}
	return answer.ID, *answer.Node, nil
}

// Changes asks for the change log after a state, at most limit, as Sync does.
// Its changes come without Raft index, term and key.
func (c *Client) Changes(ctx context.Context, addr string, since uint64, limit int) (awa.ChangeSet, error) {
	limit = page(limit)
	req := request{path: wire.PathChanges, query: fmt.Sprintf("since=%d&limit=%d", since, limit), bound: ChangesBound(limit)}
	return ask(ctx, c, addr, req, func(body wire.ChangesBody, _ *response) (awa.ChangeSet, error) {
		a := awa.ChangeSet{Cluster: body.Cluster, History: body.History, State: body.State}
		for _, ch := range body.Changes {
			a.Changes = append(a.Changes, awa.Change{ID: ch.ID, Action: ch.Action, Data: string(ch.Data)})
		}
		return a, a.Check(since, limit)
	})
}

// DialRaft opens a Raft stream to the agent with the given uid. It returns awa.ErrOtherAgent if a different agent
// answers, because Raft would attribute that agent's vote to uid.
func (c *Client) DialRaft(ctx context.Context, addr, uid string) (net.Conn, error) {
	ctx, cancel := inTime(ctx)
	defer cancel()
	conn, _, err := c.dial(ctx, addr, uid, nil)
	if err != nil {
		return nil, err
	}
	stream := &streamConn{conn, bufio.NewReader(conn)}
	release := bound(ctx, conn)
	req := request{path: wire.PathRaft, method: methodPost, raftTo: uid, bound: RaftBound()}
	_, err = c.exchange(conn, stream.r, hostOf(conn, addr), req, isRaft)
	givenUp(ctx, err)
	if !release() && err == nil {
		err = &awa.PingError{Stage: awa.StageReply, Err: cmp.Or(plain(ctx.Err()), errClosed)}
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return stream, nil
}

// request is what call sends.
type request struct {
	method, path, query string // method GET when ""
	body                any    // encoded as JSON when not nil
	key                 string
	hops                int
	bound               Bound // of its answer
	fresh               bool
	once                bool     // never retried by call
	newcomer            bool     // omit the caller's cluster, history and state
	raftTo              string   // for a Raft stream: the expected agent's uid
	conn                net.Conn // opened for this request; nil when there is none yet
}

// The HTTP methods and status codes that the calls use.
const (
	methodGet       = "GET"
	methodPost      = "POST"
	statusOK        = 200
	statusSwitching = 101
)

// isRaft returns an error unless the answer upgrades to a Raft stream.
func isRaft(r *response) error {
	if !r.has("Upgrade", wire.RaftProtocol) {
		return notOurs(errors.New("it switches to another protocol"))
	}
	return nil
}
