package doctor

import (
	"context"
	"slices"
	"sync"

	"are-we-alive/agent/checks"
	"are-we-alive/pkg/awa"
)

// fixCheck is the remedy for a check that fails for its own reasons.
const fixCheck = "Fix what it reports, or correct its command"

// localChecks reports whether the agent can run its checks and, if it can be asked, their latest results. If the agent is
// a service, it also runs each check outside the service and compares the results.
func localChecks(ctx context.Context, e *exam) []Finding {
	found := make([][]Finding, len(e.Checks))
	var all sync.WaitGroup
	for i, c := range e.Checks {
		all.Go(func() { found[i] = e.localCheck(ctx, c) })
	}
	all.Wait()
	return slices.Concat(found...)
}

func (e *exam) localCheck(ctx context.Context, c checks.Check) []Finding {
	path, err := c.Program(e.User.UID)
	if err != nil {
		return e.unfit("The agent can't run the check "+c.Name, "checks", err)
	}
	if e.Ask == nil || e.local().self.UID == "" {
		return Fine("The program of the check " + c.Name + " is " + path)
	}
	reported, isKnown := e.resultOf(c)
	if !isKnown {
		return e.then("reload", Fault("The agent does not know the check "+c.Name, "Reload its configuration"))
	}
	if !e.unit().ours || e.Broken {
		return checkFinding(reported, "")
	}
	if !e.User.canRunAs() {
		return e.notCompared(ctx, reported, path, "only root can compare it with a shell")
	}
	shell := e.tryInShell(ctx, c)
	switch {
	case !shell.ended:
		return e.notCompared(ctx, reported, path, "too slow to compare with a shell")
	case shell.State == reported.State:
		return checkFinding(reported, "")
	}
	return e.explainDifference(ctx, c, reported, shell.CheckResult)
}

// resultOf returns the running agent's result of a check, and whether the agent knows the check.
func (e *exam) resultOf(c checks.Check) (awa.CheckResult, bool) {
	for _, r := range e.local().self.Checks {
		if r.Name == c.Name {
			return r, true
		}
	}
	return awa.CheckResult{}, false
}

// explainDifference finds out why a check has another state in the service than in a shell. Often the agent just hasn't
// confirmed the new state yet, so doctor blames the sandbox only if it can reproduce the difference.
func (e *exam) explainDifference(ctx context.Context, c checks.Check, reported, shell awa.CheckResult) []Finding {
	pending := reported.State == awa.CheckPending
	sandboxed := e.tryInUnit(ctx, c, sandboxKeys())
	likeAgent := pending || sandboxed.State == reported.State
	if sandboxed.ended && likeAgent && sandboxed.State != shell.State {
		return withResults(e.blameService(ctx, c, sandboxed.CheckResult, shell), sandboxed.CheckResult, shell)
	}
	if pending && shell.State == awa.CheckOK {
		return checkFinding(reported, "")
	}
	const wait = "The agent takes a few runs to confirm a new state. If the results still differ then, restart the agent"
	if shell.State.Fails() {
		return withResults(Fault(difference(reported, shell), fixCheck+". "+wait), reported, shell)
	}
	return withResults(Warning(difference(reported, shell), wait), reported, shell)
}

// blameService returns the finding for a difference that the service's settings cause: its privileges, or its sandbox.
func (e *exam) blameService(ctx context.Context, c checks.Check, sandboxed, shell awa.CheckResult) []Finding {
	privileged := e.tryInUnit(ctx, c, privilegeKeys())
	if !privileged.ended || privileged.State != sandboxed.State {
		return e.sandboxFault(ctx, "The service's sandbox changes the result of the check "+c.Name)
	}
	const cause = "The service has a capability or a group that its user lacks in a shell"
	if sandboxed.State.Fails() {
		return Fault(difference(sandboxed, shell), fixCheck+". "+cause)
	}
	return Warning(difference(sandboxed, shell), cause+". This shows its settings", "systemctl cat awa-agent")
}

// checkFinding returns the finding for a check's result. The note follows the state.
func checkFinding(r awa.CheckResult, note string) []Finding {
	text := "The check " + r.Name + " is " + string(r.State) + note
	if !r.State.Fails() {
		return Fine(text)
	}
	return Fault(text+": "+awa.CleanText(r.Text), fixCheck)
}

// notCompared returns the finding for a result that doctor couldn't compare with a run of its own.
func (e *exam) notCompared(ctx context.Context, reported awa.CheckResult, program, why string) []Finding {
	if reported.State.Fails() && e.ignoresSetuid(ctx, program) {
		return e.sandboxFault(ctx, "The check "+reported.Name+" is "+string(reported.State)+
			", and the service's sandbox keeps "+program+" from gaining privileges")
	}
	return checkFinding(reported, " in the service ("+why+")")
}

func difference(service, shell awa.CheckResult) string {
	return "The check " + service.Name + " is " + string(service.State) + " in the service, but " +
		string(shell.State) + " in a shell"
}

// withResults adds a check's two results to a finding.
func withResults(found []Finding, service, shell awa.CheckResult) []Finding {
	line := func(r awa.CheckResult) string {
		if r.Text == "" {
			return string(r.State)
		}
		return string(r.State) + ": " + awa.CleanText(r.Text)
	}
	found[0].Output = []string{"service: " + line(service), "shell:   " + line(shell)}
	return found
}
