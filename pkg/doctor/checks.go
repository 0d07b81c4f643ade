package doctor

import (
	"context"
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/checks"
)

// localChecks reports the agent's latest check results. It does not run the checks.
func localChecks(_ context.Context, e *exam) (found []Finding) {
	for _, c := range e.Checks {
		f := e.checkProgram(c)
		if self := e.local().self; !isFault(f) && self.UID != "" {
			f = e.checkResult(c, self.Checks)
		}
		found = append(found, f...)
	}
	return found
}

func (e *exam) checkResult(c checks.Check, all []awa.CheckResult) []Finding {
	i := slices.IndexFunc(all, func(r awa.CheckResult) bool { return r.Name == c.Name })
	if i < 0 {
		return e.then("reload", Fault("The agent does not know the check "+c.Name, "Have it read its configuration"))
	}
	text, remedy := "The check "+c.Name+" is "+string(all[i].State), "Fix what it reports, or correct its command"
	if !all[i].State.Fails() {
		return Fine(text)
	}
	if hidden := e.hidden(c.Args[0]); hidden != "" {
		remedy = "The service doesn't see " + hidden + ": install the program in /usr/local/bin"
	}
	return Fault(text+": "+awa.CleanText(all[i].Text), remedy)
}

// checkPrograms reports whether the agent can run the programs of its checks.
func checkPrograms(_ context.Context, e *exam) (found []Finding) {
	for _, c := range e.Checks {
		found = append(found, e.checkProgram(c)...)
	}
	return found
}

func (e *exam) checkProgram(c checks.Check) []Finding {
	path, err := c.Program(e.User.UID)
	if err != nil {
		return e.unfit("The agent can't run the check "+c.Name, "checks", err)
	}
	return Fine("The program of the check " + c.Name + " is " + path)
}
