package probe

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"time"

	"are-we-alive/agent/probe/fetch"
	"are-we-alive/pkg/awa"
)

// When a website is requested. A death is believed at most a turn, two timeouts and the requests to 25 neighbors after
// it, which is 85 s.
const (
	// turnEvery is the time between two requests to a website that works. All agents begin their turns at turnOffset
	// past the minute, away from cron's jobs, so that all watchers and all websites notice one fault together.
	turnEvery  = time.Minute
	turnOffset = 20 * time.Second
	// confirmEvery is the time between requests until a website has failed for confirmedAfter. That is longer than a
	// timeout, or the restart of an application. failingEvery is the time between requests from then on.
	confirmEvery   = 5 * time.Second
	confirmedAfter = 14 * time.Second
	failingEvery   = 15 * time.Second
	// maxHold is how long after its first failed request a website's failure waits for the other websites.
	maxHold = 35 * time.Second
	// sameTurn is how long before a failure other websites can have passed in the same turn.
	sameTurn = 10 * time.Second
)

// websites is the prober for websites. A request can take longer than any caller waits, so requests run on timers of their
// own, and callers get the last result that is believed. Only a caller for whom there is none waits.
//
// If a website that worked fails, callers get its old result until the failure is confirmed, and until no other website
// is in doubt. Websites that fail together thus go offline in the same sweep, and are one message.
type websites struct {
	life  context.Context
	cfg   Config
	names *siteNames
	pace  pacer

	mu    sync.Mutex
	sites map[string]*site // by the value of awa.KeyHTTP
}

// site is the state of one website. websites.mu guards the fields that change.
type site struct {
	awa.Website
	key string
	// delay orders the websites within a turn, so that each keeps its place.
	delay time.Duration

	timer    *time.Timer // has fired while a request is under way
	calledAt time.Time
	isSpare  bool
	waiting  callers

	believed     *siteResult // nil until the first request has ended
	held         *siteResult // the last failure, if it is not believed yet
	failingSince time.Time   // when the first of the failed requests began, or zero
	hasWorked    bool
	isSuspect    bool // it may share another website's fault, and is being requested again
}

var errLeadsHere = &awa.PingError{Stage: awa.StageReply, Err: ownServerError("its name leads to a local address")}

// siteResult is the outcome of a request, and when that began.
type siteResult struct {
	fetch.Outcome
	began time.Time
}

func (r *siteResult) at(now time.Time) Result {
	return Result{Err: r.Err, RTT: r.RTT, Web: &r.Web, Age: now.Sub(r.began)}
}

func (r *siteResult) hasFailed() bool {
	_, ok := errors.AsType[*fetch.Failure](r.Err)
	return ok
}

func (s *site) works() bool { return s.believed != nil && s.believed.Err == nil }

func (s *site) isInDoubt() bool { return s.isSuspect || (s.held != nil && !s.held.Web.Confirmed) }

func newWebsites(life context.Context, cfg Config) *websites {
	return &websites{life: life, cfg: cfg, names: newSiteNames(cfg.Lookup), sites: map[string]*site{}}
}

// probe is the Prober.
func (w *websites) probe(ctx context.Context, c Call, done func(Result)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	key := string(c.Node.Extra[awa.KeyHTTP])
	s := w.sites[key]
	if s == nil {
		s = &site{Website: *c.Node.Website(), key: key, delay: time.Duration(c.Node.ID%1000) * time.Millisecond}
		s.timer = time.AfterFunc(0, func() { w.run(s) })
		w.sites[key] = s
	}
	s.calledAt = time.Now()
	s.isSpare = c.IsSpare
	if s.believed == nil {
		s.waiting.add(ctx, done, func() (Result, bool) { return Result{Err: ErrNotYet}, true })
		return
	}
	go done(s.believed.at(s.calledAt))
}

// run sends a website's request, and plans the next one.
func (w *websites) run(s *site) {
	lookUp, isWanted := w.begin(s)
	if !isWanted {
		return
	}
	r := w.request(s.Website, lookUp)
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.life.Err() != nil:
	case errors.Is(r.Err, awa.ErrNotLookedUp):
		s.timer.Reset(time.Second)
	default:
		w.record(s, r)
		s.timer.Reset(time.Until(s.nextRequestAfter(r)))
	}
}

// begin reports whether callers still ask for a website, and otherwise forgets it, so that no result outlasts its turn.
// Until a failure is confirmed, lookUp renews the names that were looked up before it, because the website may have moved.
func (w *websites) begin(s *site) (lookUp addressesFunc, isWanted bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(s.calledAt) > 2*w.cfg.Watch+fetch.Timeout || w.life.Err() != nil {
		delete(w.sites, s.key)
		return nil, false
	}
	doubtedAt := s.failingSince
	if s.believed != nil && s.believed.Web.Confirmed {
		doubtedAt = time.Time{}
	}
	addresses := w.names.addresses
	if s.isSpare {
		addresses = w.names.freshAddresses
	}
	return func(ctx context.Context, host string) ([]string, error) {
		if _, err := netip.ParseAddr(host); err == nil {
			return []string{host}, nil
		}
		return addresses(ctx, host, doubtedAt)
	}, true
}

// addressesFunc is fetch.Network.Addresses.
type addressesFunc func(ctx context.Context, host string) ([]string, error)

// request looks a website up, waits for its turn and requests it.
func (w *websites) request(site awa.Website, lookUp addressesFunc) *siteResult {
	host, _, _ := site.Target() // fetch reports the error
	addrs, err := lookUp(w.life, host)
	w.pace.wait(w.life, addrs)
	lookupFails := w.names.failsWithAll(host)
	r := &siteResult{began: time.Now()}
	r.Outcome = fetch.Get(w.life, site, fetch.Network{
		Dial: w.cfg.Dial,
		Addresses: func(ctx context.Context, hop string) ([]string, error) {
			if hop == host {
				return addrs, err
			}
			return lookUp(ctx, hop)
		},
	})
	r.Web.LookupFails = lookupFails
	if len(addrs) > 0 {
		r.Web.Address = slices.Min(addrs)
	}
	if r.hasFailed() && w.cfg.ServerAt != nil {
		r.Web.Server = w.cfg.ServerAt(addrs)
	}
	return r
}

// record adds the result of a request. The caller holds mu.
func (w *websites) record(s *site, r *siteResult) {
	now := time.Now()
	s.isSuspect = false
	s.held = nil
	s.hasWorked = s.hasWorked || r.Err == nil
	if r.LeadsHere && !s.hasWorked { // on Debian, a server's own name leads to loopback; otherwise its record is wrong
		r.Err = errLeadsHere
	}
	switch {
	case !r.hasFailed():
		s.failingSince = time.Time{}
	case s.failingSince.IsZero():
		s.failingSince = r.began
		if s.works() {
			w.suspectNeighbors(s, r)
		}
	default:
		r.Web.Confirmed = now.Sub(s.failingSince) >= confirmedAfter
	}
	if r.hasFailed() && s.works() {
		s.held = r
	} else {
		s.believed = r
		s.waiting.release(r.at(now))
	}
	w.believeConfirmed(now)
}

// suspectNeighbors repeats the requests to the websites that have passed just before a failure, and may share its fault:
// those at its address, or all if it got no connection. The caller holds mu.
func (w *websites) suspectNeighbors(failing *site, failure *siteResult) {
	gotNoConnection := awa.StageOf(failure.Err) == awa.StageConnect
	for _, s := range w.sites {
		if s == failing || !s.works() || s.held != nil {
			continue
		}
		ahead := failure.began.Sub(s.believed.began)
		mayShareFault := gotNoConnection || s.believed.Web.Address == failure.Web.Address
		if mayShareFault && ahead > 0 && ahead < sameTurn && s.timer.Stop() {
			s.isSuspect = true
			s.timer.Reset(0)
		}
	}
}

// believeConfirmed passes the confirmed failures on to callers, unless they wait for another website. The caller holds mu.
func (w *websites) believeConfirmed(now time.Time) {
	isSettled := true
	for _, s := range w.sites {
		isSettled = isSettled && !s.isInDoubt()
	}
	for _, s := range w.sites {
		if s.held != nil && s.held.Web.Confirmed && (isSettled || now.Sub(s.failingSince) >= maxHold) {
			s.believed = s.held
			s.held = nil
		}
	}
}

// nextRequestAfter returns when the request after r is due. A spare that has not reached the website adds nothing by haste.
func (s *site) nextRequestAfter(r *siteResult) time.Time {
	switch {
	case r.Err == nil:
		sinceTurn := time.Duration(r.began.Add(-turnOffset-s.delay).UnixNano()) % turnEvery
		return r.began.Add(turnEvery - sinceTurn)
	case r.hasFailed() && !r.Web.Confirmed && (!s.isSpare || s.works()):
		return r.began.Add(confirmEvery)
	}
	return r.began.Add(failingEvery)
}
