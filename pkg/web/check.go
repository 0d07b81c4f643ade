package web

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"are-we-alive/pkg/api/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

// The minimum and maximum time for which a health check's result is cached.
const (
	checkFresh     = time.Second
	checkFreshMost = 5 * time.Second
	// maxRendered is how many different queries are cached per sweep. Further queries are rendered each time.
	maxRendered = 64
	// maxPatterns and maxPattern limit the number and byte length of a check's patterns. Unauthenticated callers
	// can send them, and every node is matched against them while other requests wait.
	maxPatterns = 20
	maxPattern  = 100
)

// checks answers health checks from live sweeps that all callers share. It sweeps at most once a second, whatever
// the number of callers and queries.
type checks struct {
	agent Config

	mu       sync.Mutex // held during the sweep, so that concurrent callers share its result
	status   awa.ClusterStatus
	err      error
	until    time.Time
	rendered map[string]server.CheckResult // by query
}

// check evaluates the nodes with the settings in query.
func (c *checks) check(query []server.Param) (server.CheckResult, error) {
	settings, key, err := settingsOf(query)
	if err != nil {
		return server.CheckResult{}, err
	}
	rules, selection, err := settings.Parse()
	if err != nil {
		return server.CheckResult{}, awa.Faultf(awa.ErrBadInput, "%v", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	began := time.Now()
	if !began.Before(c.until) {
		c.status, c.err = c.agent.Live(awa.StatusQuery{})
		c.rendered = map[string]server.CheckResult{}
		c.until = time.Now().Add(min(max(checkFresh, time.Since(began)), checkFreshMost))
	}
	if r, ok := c.rendered[key]; ok {
		return r, nil
	}
	r, err := c.render(rules, selection)
	if err == nil && len(c.rendered) < maxRendered {
		c.rendered[key] = r
	}
	return r, err
}

// render evaluates the last sweep. The caller holds c.mu.
func (c *checks) render(rules report.Rules, selection report.Selection) (server.CheckResult, error) {
	now := c.agent.Clock()
	var result report.Result
	switch _, known := errors.AsType[awa.Code](c.err); {
	case c.err == nil:
		result = report.Evaluate(c.status, selection, rules, now)
	case known:
		result = report.NoResult(c.err.Error(), now)
	default:
		return server.CheckResult{}, c.err
	}
	var line bytes.Buffer
	if err := report.Nagios(&line, result); err != nil {
		return server.CheckResult{}, err
	}
	return server.CheckResult{Line: line.Bytes(), OK: result.State == report.OK}, nil
}

// shortNames maps check_awa's short flags to their long names.
var shortNames = map[string]string{"w": "warning", "c": "critical"}

// settingsOf parses a query into settings and a cache key.
func settingsOf(query []server.Param) (s report.Settings, key string, err error) {
	var b strings.Builder
	patterns := 0
	for _, p := range query {
		name := p.Name
		if long, ok := shortNames[name]; ok {
			name = long
		}
		if !s.Set(name, p.Value) {
			return s, "", awa.Faultf(awa.ErrBadInput, "%q is not a parameter: use one of these check_awa flags: %s",
				awa.Clip(p.Name), strings.Join(report.SettingNames(), ", "))
		}
		if name == "exclude" {
			if patterns++; patterns > maxPatterns || len(p.Value) > maxPattern {
				return s, "", awa.Faultf(awa.ErrBadInput, "exclude: at most %d patterns of at most %d bytes are allowed "+
					"here: shorten them, or use check_awa", maxPatterns, maxPattern)
			}
		}
		fmt.Fprintf(&b, "%q=%q ", name, p.Value)
	}
	return s, b.String(), nil
}

// healthWithin is the timeout of the agent's self-check.
const healthWithin = 2 * time.Second

// wellness runs the agent's self-check. Concurrent callers share one run.
type wellness struct {
	look func(context.Context) error

	mu      sync.Mutex
	pending chan struct{} // closed when the running check ends; nil if none is running
	err     error         // result of the last check
	until   time.Time
}

// errNoLook is returned if the self-check times out.
var errNoLook = errors.New("the self-check took more than " + healthWithin.String() + ": the disk or the " +
	"port hangs")

// check returns an error if the agent does not work.
func (w *wellness) check() error {
	w.mu.Lock()
	if time.Now().Before(w.until) {
		defer w.mu.Unlock()
		return w.err
	}
	pending := w.pending
	if pending == nil {
		pending = make(chan struct{})
		w.pending = pending
		go w.run(pending)
	}
	w.mu.Unlock()
	select {
	case <-pending:
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.err
	case <-time.After(healthWithin):
		return errNoLook
	}
}

func (w *wellness) run(ended chan struct{}) {
	ctx, cancel := context.WithTimeout(context.Background(), healthWithin)
	defer cancel()
	err := w.look(ctx)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.err, w.until, w.pending = err, time.Now().Add(checkFresh), nil
	close(ended)
}
