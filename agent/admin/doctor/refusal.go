package doctor

import (
	"context"
	"slices"

	"are-we-alive/pkg/awa"
)

// mistakes returns the findings of a configuration that the agent rejects. If the running agent has refused to reload
// it, the first remedy ends with the reload, so that one mistake is one fault.
func mistakes(_ context.Context, e *exam) []Finding {
	found := slices.Clone(e.Mistakes)
	if len(found) == 0 || !slices.Contains(e.local().self.Health, awa.NotReloaded) {
		return found
	}
	found[0].Remedy += ", then repeat the reload that the agent refused"
	return e.reload(found)
}

// refusedReload returns the fault of a refused reload whose mistake doctor doesn't find. text is the agent's account.
func (e *exam) refusedReload(text string) []Finding {
	return e.reload(Fault(text, "Correct the file if you haven't yet, then reload the agent"))
}
