package web

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"are-we-alive/agent/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/words"
)

// maxPatterns and maxPatternLen limit the number and byte length of a check's patterns. Unauthenticated callers can send
// them, and every node is matched against them while other requests wait.
const (
	maxPatterns   = 20
	maxPatternLen = 100
)

// checkTTL returns how long the result of a health check is kept.
func checkTTL(took time.Duration) time.Duration { return min(max(time.Second, took), 5*time.Second) }

// check answers with a plugin's line. The query has the flags of check_awa that say what is a problem. All callers
// share a live sweep, so there is at most one a second, and one after each edit.
func (p *pages) check(query []server.Param) (server.Content, error) {
	settings, err := settingsOf(query)
	if err != nil {
		return server.Content{}, err
	}
	settings.IgnorePast = true // or a load balancer would drop every server after a power cut
	rules, selection, err := settings.Parse()
	if err != nil {
		return server.Content{}, awa.Faultf(awa.ErrBadInput, "%v", err)
	}
	sweep := func() (awa.ClusterStatus, error) { return p.agent.Live(awa.StatusQuery{}) }
	status, err := p.sweep.resetOnEdit(p.agent.Edits()).get(checkTTL, sweep)
	var result report.Result
	_, hasCode := errors.AsType[awa.Code](err)
	switch {
	case err == nil:
		result = report.Evaluate(status, selection, rules, p.agent.Clock())
	case hasCode:
		result = report.NoResult(err.Error(), p.agent.Clock())
	default:
		return server.Content{}, err
	}
	var line bytes.Buffer
	err = report.Nagios(&line, result)
	return server.Content{Body: line.Bytes(), Unhealthy: result.State != report.OK}, err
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
				words.Clip(p.Name), strings.Join(report.SettingNames(), ", "))
		}
		if name == "exclude" {
			patterns++
			if patterns > maxPatterns || len(p.Value) > maxPatternLen {
				return s, awa.Faultf(awa.ErrBadInput, "exclude: at most %d patterns of at most %d bytes are allowed "+
					"here: shorten them, or use check_awa", maxPatterns, maxPatternLen)
			}
		}
	}
	return s, nil
}

// selfCheckTimeout is the timeout of the agent's self-check.
const selfCheckTimeout = 2 * time.Second

// healthz answers whether the agent itself works.
func (p *pages) healthz([]server.Param) (server.Content, error) {
	return p.health.get(checkTTL, func() (server.Content, error) {
		if err := p.selfCheck(); err != nil {
			return server.Content{Body: []byte(awa.CleanText(err.Error()) + "\n"), Unhealthy: true}, nil
		}
		return server.Content{Body: []byte("ok\n")}, nil
	})
}

// selfCheck returns an error if the agent does not work. While an earlier check hangs, it waits for that one.
func (p *pages) selfCheck() error {
	ctx, cancel := context.WithTimeout(context.Background(), selfCheckTimeout)
	defer cancel()
	isRunning := p.lateSelfCheck != nil && len(p.lateSelfCheck) == 0 // a result that came too late is old by now
	if !isRunning {
		result := make(chan error, 1)
		go func() { result <- p.agent.Works(ctx) }()
		p.lateSelfCheck = result
	}
	select {
	case err := <-p.lateSelfCheck:
		p.lateSelfCheck = nil
		return err
	case <-ctx.Done():
		return fmt.Errorf("the self-check took more than %v: the disk or the port hangs", words.Duration(selfCheckTimeout))
	}
}
