package doctor

import (
	"context"
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/checks"
)

// localChecks reports whether the agent can run its checks and, if it can be asked, their latest results. It does not
// run the checks.
func localChecks(_ context.Context, e *exam) (found []Finding) {
	for _, c := range e.Checks {
		switch path, err := c.Program(e.User.UID); {
		case err != nil:
			found = append(found, e.unfit("The agent can't run the check "+c.Name, "checks", err)...)
		case e.Ask == nil || e.local().self.UID == "":
			found = append(found, Fine("The program of the check "+c.Name+" is "+path)...)
		default:
			found = append(found, e.checkResult(c, e.local().self.Checks)...)
		}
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
