package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/trust"
)

// patience is how long one agent is asked alone before the next is asked
// beside it.
const patience = 500 * time.Millisecond

// answer is what came of asking the agent of that index.
type answer struct {
	agent    int
	status   awa.ClusterStatus
	err      error
	panicked any
}

// without returns the result when each agent has failed with an error.
func (c config) without(errs []error) (r report.Result) {
	all := func(is func(error) bool) bool {
		return !slices.ContainsFunc(errs, func(err error) bool { return !is(err) })
	}
	failed, now := failures(c, errs), time.Now()
	switch {
	case errors.Is(errors.Join(errs...), awa.ErrShortage): // which says nothing of the cluster
		return report.NoAnswer(failed, report.Unknown, now)
	case slices.ContainsFunc(errs, awa.IsTimeout):
		return report.NoAnswer(failed, c.tooLate, now)
	case all(isKeyRefused):
		r = report.KeyRefused(failed, now)
	case all(isKeyMissing):
		r = report.NoKey(failed, now)
	default:
		return report.NoAnswer(failed, c.noAnswer, now)
	}
	r.State = c.wrongKey // the agents run, and nothing is known of the cluster
	return r
}

// ask returns the first answer of an agent that has a status, or nil, and the error of each agent
// of the command line, nil for one that has not failed. They are asked one after the other: the next at
// once when one fails, and beside it when it has not answered for a while.
//
// The view of an agent that reaches no other one is poor, and so is that of one that is
// alone on its list or not on it, has an old list, or contradicts the cluster. The next agent is asked for
// a better view. Only when there is none, the poor one that sees most is used, and is not a failure.
//
// An agent that hangs is not waited for: the process must end in time, and
// its end ends whatever is left.
func ask(ctx context.Context, agents fetcher, cfg config, start time.Time) (*answer, []error) {
	// What remains after the call ends in time is for those who notice that
	// late, and then for printing.
	margin := min(cfg.timeout/5, 200*time.Millisecond)
	callCtx, cancel := context.WithDeadline(ctx, start.Add(cfg.timeout-margin))
	defer cancel()
	over := time.NewTimer(time.Until(start.Add(cfg.timeout - margin/2)))
	defer over.Stop()
	// Everyone shall have been asked when half the time is over.
	turn := min(patience, cfg.timeout/time.Duration(2*len(cfg.agents)))
	next := time.NewTimer(0)
	defer next.Stop()

	answers := make(chan answer, len(cfg.agents))
	errs := make([]error, len(cfg.agents))
	var poor []answer // whose views are, while others are asked
	for asked, failed := 0, 0; failed < len(cfg.agents); {
		select {
		case <-next.C:
			if asked < len(cfg.agents) {
				go fetch(callCtx, agents, cfg, asked, answers)
				asked++
				next.Reset(turn)
			}
		case a := <-answers:
			if a.panicked != nil {
				panic(a.panicked)
			}
			if a.err == nil && !poorView(a.status, cfg) {
				return &a, errs
			}
			if errs[a.agent] = a.err; a.err == nil {
				poor = append(poor, a)
				errs[a.agent] = whyPoor(a.status)
			}
			failed++
			next.Reset(0)
		case <-ctx.Done():
			return nil, nil
		case <-over.C:
			for i := range errs {
				if errs[i] == nil {
					errs[i] = context.DeadlineExceeded
				}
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

// whyPoor says why a poor view is not used when there is a better one.
func whyPoor(s awa.ClusterStatus) error {
	switch {
	case s.Isolated:
		return report.ErrIsolated
	case hasOldList(s):
		return report.ErrOldList
	}
	return report.ErrDoubtful
}

// hasOldList reports whether another agent has a newer node list than the agent that answered.
func hasOldList(s awa.ClusterStatus) bool {
	return slices.ContainsFunc(s.Health, func(c awa.Condition) bool { return c.Code == awa.OldList })
}

// poorView reports whether another agent, if there is one, may know better: a
// founder that lost its disk, say, has a cluster of its own until the others call.
// One that was asked for some nodes alone reports no others, and may not know each of them.
func poorView(s awa.ClusterStatus, cfg config) bool {
	few := len(s.Nodes) <= 1
	if len(cfg.selection.Names) > 0 {
		few = slices.ContainsFunc(cfg.selection.Names, func(name string) bool {
			return !slices.ContainsFunc(s.Nodes, func(n awa.NodeStatus) bool { return n.Node.Key() == awa.NameKey(name) })
		})
	}
	return s.Isolated || hasOldList(s) || len(cfg.agents) > 1 && few ||
		slices.ContainsFunc(s.Health, func(c awa.Condition) bool {
			own := c.Agent == "" || awa.NameKey(c.Agent) == awa.NameKey(s.Agent)
			switch c.Code {
			case awa.OtherCluster, awa.Diverged, awa.OtherHistory:
				return own
			case awa.Unlisted:
				return own && c.Agent != "" // else it is about a stranger
			}
			return false
		})
}

// bestOf returns the view with the most nodes online, and of several the one of the longest list: an agent that is
// alone on its list has all of it online, and knows nothing of a cluster that is dying. Where each of two
// servers has begun a cluster, neither watches the other: then the view says so.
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
		if ours, other := best.status.Cluster, a.status.Cluster; other != ours && other != "" && ours != "" {
			best.status.Health = append(slices.Clip(best.status.Health), awa.Condition{Code: awa.OtherCluster,
				Text: awa.OtherCluster.Of(cfg.agents[a.agent])})
		}
	}
	return best
}

// maxAsked is how many nodes an agent is asked for by their names: with more of them it
// is asked for all nodes, because the names would not fit into a request.
const maxAsked = 50

// fetch asks one agent. A panic is handed on, so that it ends the check as
// one of its own does.
func fetch(ctx context.Context, agents fetcher, cfg config, i int, to chan<- answer) {
	a := answer{agent: i}
	defer func() {
		a.panicked = recover()
		to <- a
	}()
	names := cfg.selection.Names
	if len(names) > maxAsked || cfg.options.Mesh { // which is of all nodes
		names = nil
	}
	a.status, a.err = agents.ClusterStatus(ctx, cfg.agents[i], false, names...)
}

// failures names the agents that failed and why. A time that was over is reported
// as the user set it.
func failures(cfg config, errs []error) []report.Failure {
	var all []report.Failure
	for i, err := range errs {
		if err == nil {
			continue
		}
		if awa.IsTimeout(err) {
			late := fmt.Errorf("no answer within %v", cfg.timeout)
			var ping *awa.PingError
			if errors.As(err, &ping) {
				late = &awa.PingError{Stage: ping.Stage, Err: late}
			}
			err = late
		}
		all = append(all, report.Failure{Agent: cfg.agents[i], Err: err})
	}
	return all
}

// isKeyRefused reports whether an agent and this side do not accept each
// other's key. What an answer says does not count, because nobody has vouched
// for who sent it.
func isKeyRefused(err error) bool {
	why, ok := errors.AsType[*trust.Failure](err)
	return ok && (why.Code == trust.ErrOtherKey || why.Code == trust.ErrRefused)
}

// isKeyMissing reports whether an agent speaks TLS only, and this side has no key. That is what an
// answer says: without a key nobody can vouch for one.
func isKeyMissing(err error) bool {
	_, ours := errors.AsType[*trust.Failure](err) // of a side with a key
	return !ours && errors.Is(err, awa.ErrPlainHTTP)
}
