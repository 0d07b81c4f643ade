package resolve

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/socket"
)

// Names looks host names up for clients, and remembers the addresses that answered,
// so that nodes stay reachable while the name servers fail. A lookup continues when
// its caller has given up, and the next connection uses its result. Each connection
// starts a lookup, unless Keep was called. Names is safe for concurrent use.
//
// If a name has left the DNS, its last addresses are used only for agents. An agent says who it is, but an open port
// can belong to any server that has taken over the address.
type Names struct {
	// lookup asks the name service, with r unless UseLookup has replaced it.
	lookup func(ctx context.Context, r Resolver, host string) ([]string, error)
	dial   Dial // connects to a name server

	ctx   context.Context // ends when it is closed
	close context.CancelFunc
	slots chan struct{} // one for each lookup under way
	log   *slog.Logger

	isKept atomic.Bool
	keeper sync.WaitGroup
	wake   chan struct{} // holds a token when the keeper may have something to do

	mu       sync.Mutex
	queue    *lookupQueue // nil without Keep
	neededAt time.Time    // when any name was last needed
	hosts    map[string]*hostName
	outage   bool      // lookups have failed, and it was logged
	warned   time.Time // when it was logged
}

// hostName is what is known of a name.
type hostName struct {
	host         string
	used         time.Time     // when it was last asked for
	neededAt     time.Time     // when a connection or a probe last needed it; only with Keep
	urgentSince  time.Time     // zero unless it is urgent; see Keep
	settled      chan struct{} // closed when it stops being new
	addrs        []string      // from the last successful lookup
	lastAnswered string        // the address to which a connection was opened last, "" for none
	isAnswering  bool          // no attempt to connect has failed or stalled since then
	err          error         // of the last lookup, nil when it succeeded
	done         chan struct{} // closed when the lookup that is queued or under way ends; nil when there is none
	queuedAt     time.Time     // when Keep queued that lookup
	began        time.Time     // when the last lookup began
	lookedUp     time.Time     // when the last lookup began that has ended
	hasQueried   atomic.Bool   // the last lookup has sent a query to a name server
	gone         bool          // the name had addresses, was denied, and has not been found since
}

const (
	// lookupTimeout bounds a lookup. Go's resolver asks each name server twice, for 5 s
	// each, by default.
	lookupTimeout = 20 * time.Second
	// lookupWait is how long a connection waits for a lookup before it tries the
	// addresses that are remembered.
	lookupWait = 100 * time.Millisecond
	// lookupsAtOnce bounds the sockets that lookups hold.
	lookupsAtOnce = 64
	// warnEvery is the minimum time between two warnings about a DNS outage.
	warnEvery = 10 * time.Minute
	// maxNames limits the cached names. Keep forgets unused names instead.
	maxNames = 20_000
)

// NewNames returns an empty cache. It logs when it falls back to cached addresses; log may be nil.
func NewNames(log *slog.Logger) *Names {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	ctx, cancel := context.WithCancel(context.Background())
	n := &Names{
		ctx:   ctx,
		close: cancel,
		slots: make(chan struct{}, lookupsAtOnce),
		wake:  make(chan struct{}, 1),
		hosts: map[string]*hostName{},
		log:   log,
	}
	n.dial = net.DefaultResolver.Dial
	if n.dial == nil {
		n.dial = new(net.Dialer).DialContext
	}
	n.lookup = func(ctx context.Context, r Resolver, host string) ([]string, error) {
		if r.IsStrict || n.isKept.Load() { // a kept name has addresses to use meanwhile, and its queries are paced
			return r.LookupHost(ctx, host)
		}
		return lookupPastSlowServers(ctx, r.Dial, host)
	}
	return n
}

// Lookup returns the addresses of host from the name service, without using or changing the cache.
func (n *Names) Lookup(ctx context.Context, host string) ([]string, error) {
	return n.lookup(ctx, Resolver{Dial: n.dial}, host)
}

// UseLookup replaces the system's resolver. Call it before any other method.
func (n *Names) UseLookup(lookup func(ctx context.Context, host string) ([]string, error)) {
	n.lookup = func(ctx context.Context, _ Resolver, host string) ([]string, error) { return lookup(ctx, host) }
}

// Close ends the lookups that are under way, and all later ones.
func (n *Names) Close() {
	n.close()
	n.keeper.Wait()
}

// Answered returns the address at which host last accepted a connection, or "".
func (n *Names) Answered(host string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if h := n.hosts[host]; h != nil {
		return h.lastAnswered
	}
	return ""
}

// Gone reports whether host had addresses and has left the DNS. A name server that fails doesn't change the result.
func (n *Names) Gone(host string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.hosts[host]
	return h != nil && h.gone
}

// IsPending reports whether the first lookup of host has been asked for, and has not ended.
func (n *Names) IsPending(host string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.hosts[host]
	return h != nil && h.isNew() && h.done != nil
}

// Remember adds an address that a name had before this agent was restarted. The first one counts as having answered.
// It does nothing once the name has been looked up.
func (n *Names) Remember(host, addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.getOrAdd(host)
	if h.began.IsZero() && !slices.Contains(h.addrs, addr) {
		h.settle()
		h.addrs = append(h.addrs, addr)
		h.lastAnswered = h.addrs[0]
	}
}

// IsUnresolved reports whether the last lookup of host has failed.
func (n *Names) IsUnresolved(host string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.hosts[host]
	return h != nil && h.err != nil
}

// Borrow stores the address that another server has for an unresolved name. Only connections to agents use that, and only
// until a lookup succeeds.
func (n *Names) Borrow(host, addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if h := n.hosts[host]; h != nil && h.err != nil && !slices.Contains(h.addrs, addr) {
		h.addrs = []string{addr}
		h.gone = true
	}
}

// Remembered returns the last addresses of host in the order to try them, even if it is Gone. It starts no lookup.
func (n *Names) Remembered(host string) []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if h := n.hosts[host]; h != nil {
		return inOrder(h.addrs, h.lastAnswered)
	}
	return nil
}

// getOrAdd returns the entry of a name, and adds an empty one if there is none. The caller holds mu.
func (n *Names) getOrAdd(host string) *hostName {
	h := n.hosts[host]
	if h == nil {
		h = &hostName{host: host, settled: make(chan struct{})}
		n.hosts[host] = h
	}
	h.used = time.Now()
	return h
}

// begin starts a lookup unless one is running, or Keep does that. done is closed when there is a result. patience is
// how long to wait for it before trying the cached addresses.
func (n *Names) begin(host string) (h *hostName, done <-chan struct{}, patience time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.isKept.Load() {
		h = n.getOrAdd(host)
		return h, h.settled, 0
	}
	if len(n.hosts) > maxNames {
		clear(n.hosts)
	}
	h = n.getOrAdd(host)
	done = n.start(h)
	if h.err == nil {
		patience = max(0, lookupWait-time.Since(h.began))
	}
	return h, done, patience
}

// start starts a lookup unless one is running. done is closed when it ends. The caller holds mu.
func (n *Names) start(h *hostName) (done <-chan struct{}) {
	if h.done == nil {
		h.done = make(chan struct{})
		h.began = time.Now()
		go n.run(h, h.isKnown())
	}
	return h.done
}

// isNew reports whether the name has neither an address nor an error yet.
func (h *hostName) isNew() bool { return len(h.addrs) == 0 && h.err == nil }

// settle must be called before the name gets an address or an error.
func (h *hostName) settle() {
	if h.isNew() {
		close(h.settled)
	}
}

// isKnown reports whether the name has addresses and is not gone.
func (h *hostName) isKnown() bool { return len(h.addrs) > 0 && !h.gone }

// run looks a name up, and records the result. known is the result of h.isKnown before the lookup.
func (n *Names) run(h *hostName, known bool) {
	addrs, err := n.resolve(h, false)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.record(h, addrs, err, known)
}

// resolve asks the name servers.
func (n *Names) resolve(h *hostName, isPaced bool) (addrs []string, err error) {
	var hasQueried atomic.Bool
	// Go's resolver dials once for each query, so this counts search domains and repeats too.
	counted := func(ctx context.Context, network, addr string) (net.Conn, error) {
		if isPaced {
			n.countQuery()
		}
		hasQueried.Store(true)
		return n.dial(ctx, network, addr)
	}
	ctx, cancel := context.WithTimeout(n.ctx, lookupTimeout)
	defer cancel()
	host := h.host
	err = context.DeadlineExceeded
	select {
	case n.slots <- struct{}{}:
		addrs, err = n.lookup(ctx, Resolver{Dial: counted}, host)
		if n.isBadNews(h, addrs, err) {
			// A lookup has several queries, for search domains and address families.
			// A denial of one query can hide that the query for the real name failed.
			addrs, err = n.lookup(ctx, Resolver{Dial: counted, IsStrict: true}, host)
		}
		<-n.slots
	case <-ctx.Done():
	}
	h.hasQueried.Store(hasQueried.Load())
	if err == nil && len(addrs) == 0 { // a name that the resolver doesn't send to name servers
		err = &net.DNSError{Err: awa.NoSuchHost, Name: host, IsNotFound: true}
	}
	return addrs, err
}

// record ends a lookup. known is as in run. The caller holds mu.
func (n *Names) record(h *hostName, addrs []string, err error, known bool) {
	h.settle()
	h.err = err
	h.lookedUp = h.began
	if err == nil {
		h.addrs = addrs
		h.gone = false
	}
	if n.ctx.Err() == nil && h.isKnown() {
		n.logRemembered(h.host, h)
	}
	if known && isNotFound(err) {
		h.gone = true
	}
	close(h.done)
	h.done = nil
}

// isBadNews reports whether a lookup newly denies a name, or lacks the family of the address that is tried first.
func (n *Names) isBadNews(h *hostName, addrs []string, err error) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err != nil || !h.isKnown() {
		return isNotFound(err) && !isNotFound(h.err)
	}
	first := inOrder(h.addrs, h.lastAnswered)[0]
	return !slices.ContainsFunc(addrs, func(addr string) bool { return isSameFamily(addr, first) })
}

func isSameFamily(a, b string) bool { return strings.Contains(a, ":") == strings.Contains(b, ":") }

// isNotFound reports whether a lookup's error says that the name has no address.
func isNotFound(err error) bool {
	dns, ok := errors.AsType[*net.DNSError](err)
	return ok && dns.IsNotFound
}

// logRemembered logs the fallback to cached addresses: once per DNS outage, and once per name that has disappeared. It
// also logs the end of an outage.
func (n *Names) logRemembered(host string, h *hostName) {
	switch {
	case h.err == nil:
		if n.outage {
			n.outage = false
			n.log.Info("name lookups work again")
		}
	case isNotFound(h.err):
		n.log.Warn("the name has disappeared: its last address is used only for agents", "name", host, "addr", h.lastAnswered)
	case !n.outage && time.Since(n.warned) > warnEvery:
		n.outage = true
		n.warned = time.Now()
		n.log.Warn("name lookups fail: using the last known addresses", "name", host, "error", socket.RootCause(h.err))
	}
}

// result returns a host's addresses, in the order to try them, and the last lookup's error.
func (n *Names) result(h *hostName, to Target) ([]string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.gone && to != ToAgent {
		return nil, h.err
	}
	return inOrder(h.addrs, h.lastAnswered), h.err
}

// answered notes the address of a name to which a connection was opened.
func (n *Names) answered(h *hostName, addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	h.lastAnswered = addr
	h.isAnswering = true
}

// inOrder sorts addresses as RFC 8305, section 4, says: the address families alternate.
// The address that answered last comes first.
func inOrder(addrs []string, lastAnswered string) []string {
	addrs = slices.Clone(addrs)
	if i := slices.Index(addrs, lastAnswered); i > 0 {
		addrs[0], addrs[i] = lastAnswered, addrs[0]
	}
	for i := 1; i < len(addrs); i++ {
		differs := func(addr string) bool { return !isSameFamily(addr, addrs[i-1]) }
		if j := slices.IndexFunc(addrs[i:], differs); j > 0 {
			addrs[i], addrs[i+j] = addrs[i+j], addrs[i]
		}
	}
	return addrs
}
