package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/trust"
	"are-we-alive/pkg/words"
)

// nextAgentDelay is how long to wait for an agent before asking the next one in parallel.
const nextAgentDelay = 500 * time.Millisecond

// answer is the result of asking one agent, identified by its index in config.agents.
type answer struct {
	agent  int
	status awa.ClusterStatus
	err    error
	mesh   meshAnswer // only with --mesh
}

// meshAnswer is the result of asking an agent for the paths.
type meshAnswer struct {
	rows awa.Mesh
	err  error
}

// failureResult returns the result when all agents have failed. errs has one error per agent.
func (c config) failureResult(errs []error) (r report.Result) {
	all := func(is func(error) bool) bool {
		return !slices.ContainsFunc(errs, func(err error) bool { return !is(err) })
	}
	failed := failures(c, errs)
	now := time.Now()
	hasAnswered := all(isKeyRefused) || all(isKeyMissing)
	switch {
	case errors.Is(errors.Join(errs...), awa.ErrShortage): // says nothing about the cluster
		return report.NoAnswer(failed, report.Unknown, now)
	case all(hasTooManyElements): // the answers were not read
		return report.NoAnswer(failed, report.Unknown, now)
	case c.here && !slices.ContainsFunc(errs, awa.IsTimeout) && all(isUnreached):
		r = report.NoResult(conf.NotRunningHere(c.agents[0]), now)
		r.Failures = failed
		r.State = c.noAnswer
		return r
	case c.guess != nil && !hasAnswered: // the agent may be running at another address
		r = report.NoResult(c.guess.Explain(c.agents[0], "-H"), now)
		r.Failures = failed
		return r
	case c.unconfigured && c.forPerson && awa.CauseOf(errs[0]) == awa.CauseRefused:
		refused := report.NoAnswer(failed, c.noAnswer, now).Text()
		r = report.NoResult(refused+". No agent is set up on this server or in this directory: name one with -H, or start "+
			"one with awa-agent init, or without root with awa-agent init --here", now)
		r.Failures = failed
		r.State = c.noAnswer
		return r
	case slices.ContainsFunc(errs, awa.IsTimeout):
		return report.NoAnswer(failed, c.timedOut, now)
	case all(isKeyRefused):
		r = report.KeyRefused(failed, now)
	case all(isKeyMissing):
		r = report.NoKey(failed, now)
	default:
		return report.NoAnswer(failed, c.noAnswer, now)
	}
	r.State = c.wrongKey // the agents are running, but the cluster's state is unknown
	return r
}

// ask returns the first good answer, or nil, and one error per agent (nil if it has not failed). It asks the agents in
// order, and starts on the next as soon as one fails or is slow.
//
// After a poor view (see whyPoor), ask tries the next agent. If all views are poor, it returns the best of them, which
// does not count as a failure. It does not wait for calls that hang.
func ask(ctx context.Context, agents fetcher, cfg config, start time.Time) (*answer, []error) {
	// Reserve half of the margin for calls that notice their deadline late, and half for printing.
	margin := timeoutMargin(cfg.timeout)
	callCtx, cancel := context.WithDeadline(ctx, start.Add(cfg.timeout-margin))
	defer cancel()
	deadline := time.NewTimer(time.Until(start.Add(cfg.timeout - margin/2)))
	defer deadline.Stop()
	// Ask every agent within the first half of the timeout.
	delay := min(nextAgentDelay, cfg.timeout/time.Duration(2*len(cfg.agents)))
	next := time.NewTimer(0)
	defer next.Stop()

	answers := make(chan func() answer, len(cfg.agents))
	errs := make([]error, len(cfg.agents))
	var poor []answer // fallbacks, in case no agent has a better view
	var asked, failed int
	for failed < len(cfg.agents) {
		select {
		case <-next.C:
			if asked < len(cfg.agents) {
				i := asked
				background(answers, func() answer { return fetch(callCtx, agents, cfg, i) })
				asked++
				next.Reset(delay)
			}
		case result := <-answers:
			a := result()
			errs[a.agent] = a.err
			if a.err == nil {
				errs[a.agent] = whyPoor(a.status, cfg)
				if errs[a.agent] == nil {
					return &a, errs
				}
				poor = append(poor, a)
			}
			failed++
			next.Reset(0)
		case <-ctx.Done():
			return nil, nil
		case <-deadline.C:
			for i := range errs {
				errs[i] = cmp.Or(errs[i], context.DeadlineExceeded)
			}
			failed = len(errs)
		}
	}
	if len(poor) > 0 {
		best := bestOf(poor, cfg)
		errs[best.agent] = nil
		return &best, errs
	}
	return nil, errs
}

// timeoutMargin returns how long before the timeout all calls end.
func timeoutMargin(timeout time.Duration) time.Duration { return min(timeout/5, 200*time.Millisecond) }

// whyPoor returns why another agent may have a better view than s, or nil. For example, a founder that lost its disk
// has its own cluster until other agents contact it.
func whyPoor(s awa.ClusterStatus, cfg config) error {
	lacksNodes := len(s.Nodes) <= 1
	switch {
	case len(cfg.selection.Names) == 0:
	case cfg.role != "": // many hosts are not nodes, so doubt only an agent that may be alone
		lacksNodes = len(s.Nodes) == 0 && len(s.Voters) <= 1
	default: // s has only the named nodes
		lacksNodes = slices.ContainsFunc(cfg.selection.Names, func(name string) bool { return !hasNode(s, name) })
	}
	isOutsideCluster := slices.ContainsFunc(s.Health, func(c awa.Condition) bool {
		own := c.Agent == "" || awa.NameKey(c.Agent) == awa.NameKey(s.Agent)
		switch c.Code {
		case awa.OtherCluster, awa.Diverged, awa.OtherHistory:
			return own
		case awa.Unlisted:
			return own && c.Agent != "" // otherwise it is about another agent
		}
		return false
	})
	isOld := func(c awa.Condition) bool { return diagnosis.MakesViewOld(c.Code, c.Agent, s) }
	switch {
	case s.Isolated:
		return report.ErrIsolated
	case slices.ContainsFunc(s.Health, isOld):
		return report.ErrOldList
	case isOutsideCluster, lacksNodes && len(cfg.agents) > 1:
		return report.ErrDoubtful
	}
	return nil
}

// bestOf returns the view with the most nodes online. The longer list wins a tie, because an agent that is alone on its
// list knows nothing about a dying cluster. If the views come from different clusters, which don't watch each other,
// bestOf adds awa.OtherCluster to the result.
func bestOf(poor []answer, cfg config) answer {
	online := func(s awa.ClusterStatus) (n int) {
		for _, node := range s.Nodes {
			if node.Verdict == awa.Online {
				n++
			}
		}
		return n
	}
	best := slices.MaxFunc(poor, func(a, b answer) int {
		return cmp.Or(cmp.Compare(online(a.status), online(b.status)), cmp.Compare(len(a.status.Nodes), len(b.status.Nodes)))
	})
	for _, a := range poor {
		ours, other := best.status.Cluster, a.status.Cluster
		if other != ours && other != "" && ours != "" {
			condition := awa.OtherCluster.Condition(cfg.agents[a.agent])
			condition.Agent = "" // an address is not the name of a node
			best.status.Health = append(slices.Clip(best.status.Health), condition)
		}
	}
	return best
}

// confirmsSilence reports whether the check itself shows that an agent's network works: it reached the agent at addr
// over the network, and got no answer from another agent either. errs has one error per agent.
func confirmsSilence(addr string, errs []error) bool {
	host, _, _ := net.SplitHostPort(addr)
	if diagnosis.IsLoopbackHost(host) || slices.Contains(errs, report.ErrIsolated) {
		return false
	}
	return slices.ContainsFunc(errs, func(err error) bool {
		return awa.IsTimeout(err) || awa.CauseOf(err) == awa.CauseNoAnswer
	})
}

// maxAsked is how many node names fit in a request. With more names, fetch asks for all nodes.
const maxAsked = 50

// fetch asks one agent.
func fetch(ctx context.Context, agents fetcher, cfg config, i int) answer {
	names := cfg.selection.Names
	needsAll := cfg.role == "" && (cfg.options.Mesh || cfg.ready) // for the mesh and the voters
	if needsAll || len(names) > maxAsked {
		names = nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	wantsMesh := cfg.role == "" && cfg.options.Mesh
	meshes := make(chan func() meshAnswer, 1)
	if wantsMesh { // beside the status, so that both wait for a silent agent at the same time
		background(meshes, func() meshAnswer {
			rows, err := agents.Mesh(ctx, cfg.agents[i])
			return meshAnswer{rows, err}
		})
	}
	status, err := agents.ClusterStatus(ctx, cfg.agents[i], false, names...)
	a := answer{agent: i, status: status, err: err}
	if wantsMesh && err == nil {
		a.mesh = (<-meshes)()
	}
	return a
}

// failures returns the agents that failed, and why. Timeouts are reported with the value of -t.
func failures(cfg config, errs []error) []report.Failure {
	var all []report.Failure
	for i, err := range errs {
		if err == nil {
			continue
		}
		if awa.IsTimeout(err) {
			late := fmt.Errorf("no answer within %v", words.Duration(cfg.timeout))
			if ping, ok := errors.AsType[*awa.PingError](err); ok {
				late = &awa.PingError{Stage: ping.Stage, Err: late}
			}
			err = late
		}
		all = append(all, report.Failure{Agent: cfg.agents[i], Err: err})
	}
	return all
}

// isUnreached reports whether no agent with this client's key has answered.
func isUnreached(err error) bool {
	_, ok := errors.AsType[*awa.PingError](err)
	return ok
}

func hasTooManyElements(err error) bool { return errors.Is(err, api.ErrElements) }

// isKeyRefused reports whether an agent and this client reject each other's key. Only a failed handshake counts: the
// text of an answer is not authenticated.
func isKeyRefused(err error) bool {
	why, ok := errors.AsType[*trust.Failure](err)
	return ok && (why.Code == trust.ErrOtherKey || why.Code == trust.ErrRefused)
}

// isKeyMissing reports whether an agent requires TLS and this client has no key. It relies on the agent's answer, which
// can't be authenticated without a key.
func isKeyMissing(err error) bool {
	_, ours := errors.AsType[*trust.Failure](err) // only a client with a key gets these
	return !ours && errors.Is(err, awa.ErrPlainHTTP)
}
