package api

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
)

// Names looks host names up for clients, and remembers the addresses that answered,
// so that nodes stay reachable while the name servers fail. A lookup continues when
// its caller has given up, and the next connection uses its result. Names is safe for
// concurrent use.
//
// If a name has left the DNS, its last addresses are used only for agents. An agent says who it is, but an open port
// can belong to any server that has taken over the address.
type Names struct {
	lookup func(ctx context.Context, host string) ([]string, error)
	// strictLookup is like lookup, but fails if any of its queries does.
	strictLookup func(ctx context.Context, host string) ([]string, error)

	ctx   context.Context // ends when it is closed
	close context.CancelFunc
	slots chan struct{} // one for each lookup under way
	log   *slog.Logger

	mu     sync.Mutex
	hosts  map[string]*hostName
	outage bool      // lookups have failed, and it was logged
	warned time.Time // when it was logged
}

// hostName is what is known of a name.
type hostName struct {
	addrs        []string      // from the last successful lookup
	lastAnswered string        // the address to which a connection was opened last, "" for none
	err          error         // of the last lookup, nil when it succeeded
	done         chan struct{} // closed when the lookup under way ends; nil when there is none
	began        time.Time     // when the last lookup began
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
	// maxNames limits the cached names. It is enough for the largest node list.
	maxNames = 20_000
)

// NewNames returns an empty cache. It logs when it falls back to cached addresses; log may be nil.
func NewNames(log *slog.Logger) *Names {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	ctx, cancel := context.WithCancel(context.Background())
	usual := net.DefaultResolver
	strict := newStrictResolver(usual.Dial)
	return &Names{
		lookup:       usual.LookupHost,
		strictLookup: strict.LookupHost,
		ctx:          ctx,
		close:        cancel,
		slots:        make(chan struct{}, lookupsAtOnce),
		hosts:        map[string]*hostName{},
		log:          log,
	}
}

// UseLookup replaces the system's resolver. Call it before any other method.
func (n *Names) UseLookup(lookup func(ctx context.Context, host string) ([]string, error)) {
	n.lookup = lookup
	n.strictLookup = lookup
}

// Close ends the lookups that are under way, and all later ones.
func (n *Names) Close() { n.close() }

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

// Remember adds an address at which a name answered before this agent was restarted.
func (n *Names) Remember(host, addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.hosts[host] == nil {
		n.hosts[host] = &hostName{addrs: []string{addr}, lastAnswered: addr}
	}
}

// begin starts a lookup unless one is running. done is closed when it ends. patience is how long to wait for it before
// trying the cached addresses.
func (n *Names) begin(host string) (h *hostName, done <-chan struct{}, patience time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	h = n.hosts[host]
	if h == nil {
		if len(n.hosts) >= maxNames {
			clear(n.hosts)
		}
		h = &hostName{}
		n.hosts[host] = h
	}
	if h.done == nil {
		h.done = make(chan struct{})
		h.began = time.Now()
		go n.run(host, h, h.isKnown())
	}
	if h.err == nil {
		patience = max(0, lookupWait-time.Since(h.began))
	}
	return h, h.done, patience
}

// isKnown reports whether the name has addresses and is not gone.
func (h *hostName) isKnown() bool { return len(h.addrs) > 0 && !h.gone }

// run looks a name up. known is the result of h.isKnown before the lookup.
func (n *Names) run(host string, h *hostName, known bool) {
	ctx, cancel := context.WithTimeout(n.ctx, lookupTimeout)
	defer cancel()
	var addrs []string
	err := error(context.DeadlineExceeded)
	select {
	case n.slots <- struct{}{}:
		addrs, err = n.lookup(ctx, host)
		if known && isNotFound(err) {
			// A lookup has several queries, for search domains and address families.
			// A denial of one query can hide that the query for the real name failed.
			addrs, err = n.strictLookup(ctx, host)
		}
		<-n.slots
	case <-ctx.Done():
	}
	if err == nil && len(addrs) == 0 { // a name that the resolver doesn't send to name servers
		err = &net.DNSError{Err: awa.NoSuchHost, Name: host, IsNotFound: true}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	h.err = err
	if err == nil {
		h.addrs = addrs
		h.gone = false
	}
	if n.ctx.Err() == nil && h.isKnown() {
		n.logRemembered(host, h)
	}
	if known && isNotFound(err) {
		h.gone = true
	}
	close(h.done)
	h.done = nil
}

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
		n.log.Warn("name lookups fail: using the last known addresses", "name", host, "error", rootCause(h.err))
	}
}

// result returns a host's addresses, in the order to try them, and the last lookup's error.
func (n *Names) result(h *hostName, to target) ([]string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.gone && to != toAgent {
		return nil, h.err
	}
	return inOrder(h.addrs, h.lastAnswered), h.err
}

// answered notes the address of a name to which a connection was opened.
func (n *Names) answered(h *hostName, addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	h.lastAnswered = addr
}

// inOrder sorts addresses as RFC 8305, section 4, says: the address families alternate.
// The address that answered last comes first.
func inOrder(addrs []string, lastAnswered string) []string {
	addrs = slices.Clone(addrs)
	if i := slices.Index(addrs, lastAnswered); i > 0 {
		addrs[0], addrs[i] = lastAnswered, addrs[0]
	}
	for i := 1; i < len(addrs); i++ {
		differs := func(addr string) bool { return strings.Contains(addr, ":") != strings.Contains(addrs[i-1], ":") }
		if j := slices.IndexFunc(addrs[i:], differs); j > 0 {
			addrs[i], addrs[i+j] = addrs[i+j], addrs[i]
		}
	}
	return addrs
}
