package web

import (
	"bytes"
	"cmp"
	"context"
	"errors"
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
	// maxPatterns and maxPattern limit the number and byte length of a check's patterns. Unauthenticated callers
	// can send them, and every node is matched against them while other requests wait.
	maxPatterns = 20
	maxPattern  = 100
)

// Check implements server.Web. It judges a live sweep that all callers share, so it sweeps at most once a second,
// whatever the number of callers and queries.
func (p *Pages) Check(query []server.Param) (server.CheckResult, error) {
	settings, err := settingsOf(query)
	if err != nil {
		return server.CheckResult{}, err
	}
	rules, selection, err := settings.Parse()
	if err != nil {
		return server.CheckResult{}, awa.Faultf(awa.ErrBadInput, "%v", err)
	}
	p.checkMu.Lock()
	defer p.checkMu.Unlock()
	if began := time.Now(); !began.Before(p.sweep.until) {
		p.sweep.value, p.sweep.err = p.agent.Live(awa.StatusQuery{})
		p.sweep.until = time.Now().Add(min(max(checkFresh, time.Since(began)), checkFreshMost))
	}
	now := p.agent.Clock()
	var result report.Result
	switch _, known := errors.AsType[awa.Code](p.sweep.err); {
	case p.sweep.err == nil:
		result = report.Evaluate(p.sweep.value, selection, rules, now)
	case known:
		result = report.NoResult(p.sweep.err.Error(), now)
	default:
		return server.CheckResult{}, p.sweep.err
	}
	var line bytes.Buffer
	err = report.Nagios(&line, result)
	return server.CheckResult{Line: line.Bytes(), OK: result.State == report.OK}, err
}

// shortNames maps check_awa's short flags to their long names.
var shortNames = map[string]string{"w": "warning", "c": "critical"}

// settingsOf parses a query into settings.
func settingsOf(query []server.Param) (s report.Settings, err error) {
	patterns := 0
	for _, p := range query {
		name := cmp.Or(shortNames[p.Name], p.Name)
		if !s.Set(name, p.Value) {
			return s, awa.Faultf(awa.ErrBadInput, "%q is not a parameter: use one of these check_awa flags: %s",
				awa.Clip(p.Name), strings.Join(report.SettingNames(), ", "))
		}
		if name == "exclude" {
			if patterns++; patterns > maxPatterns || len(p.Value) > maxPattern {
				return s, awa.Faultf(awa.ErrBadInput, "exclude: at most %d patterns of at most %d bytes are allowed "+
					"here: shorten them, or use check_awa", maxPatterns, maxPattern)
			}
		}
	}
	return s, nil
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
