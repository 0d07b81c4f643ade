package sim

import (
	"errors"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

// Usual is about the time that check_awa gives an agent by default.
const Usual = 3600 * time.Millisecond

// Check runs check_awa with its default rules at an agent, with --node for each name. within is the agent's time.
func (w *World) Check(agent string, within time.Duration, nodes ...string) report.Result {
	w.tell("Check", agent, within, nodes)
	return w.now().of(w.named(agent)).process.check(within, nodes)
}

// StartCheck is like Check, but returns at once. The channel is closed without a result unless the agent runs throughout.
func (w *World) StartCheck(agent string, within time.Duration, nodes ...string) <-chan report.Result {
	results := make(chan report.Result, 1)
	st := w.now().of(w.named(agent))
	if !st.works() {
		close(results)
		return results
	}
	w.tell("StartCheck", agent, within, nodes)
	w.checks.Go(func() {
		defer close(results)
		if result := st.process.check(within, nodes); st.process.runsIn(w.now()) {
			results <- result
		}
	})
	return results
}

// Works reports whether an agent runs, and is not paused.
func (w *World) Works(agent string) bool { return w.now().of(w.named(agent)).works() }

// Cached returns what check_awa --cached says at an agent.
func (w *World) Cached(agent string) report.Result {
	return evaluate(w.now().of(w.named(agent)).process.status.Last(), nil)
}

func (p *process) check(within time.Duration, nodes []string) report.Result {
	asked := time.Now()
	st, err := p.status.Check(awa.StatusQuery{Within: within, Nodes: nodes})
	if errors.Is(err, awa.ErrShortage) && p.state().lacksDescriptors {
		return report.NoResult(err.Error(), time.Now())
	}
	if err != nil {
		p.w.t.Errorf("the check at %s: %v, want a status", p.server.name, err)
	}
	result := evaluate(st, nodes)
	p.w.observe(func(j *Judge) {
		j.checkResult(answer{ClusterStatus: st, by: p, within: within}, time.Since(asked), result)
	})
	return result
}

func evaluate(st awa.ClusterStatus, nodes []string) report.Result {
	var settings report.Settings
	for _, name := range nodes {
		settings.Set("node", name)
	}
	rules, selection, err := settings.Parse()
	if err != nil {
		panic(err)
	}
	return report.Evaluate(st, selection, rules, time.Now())
}
