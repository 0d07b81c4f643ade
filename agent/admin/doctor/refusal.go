package doctor

import (
	"context"
	"slices"

	"are-we-alive/pkg/awa"
)

// mistakes returns the findings of a configuration with mistakes. If the running agent warns of them, the last remedy
// ends with a reload, so that one mistake is one fault.
func mistakes(_ context.Context, e *exam) []Finding {
	found := slices.Clone(e.Mistakes)
	if len(found) == 0 || !slices.Contains(e.local().self.Health, awa.NotReloaded) {
		return found
	}
	last := len(found) - 1
	found[last].Remedy += ", then reload the agent"
	return append(found[:last], e.reload(found[last:])...)
}

// refusedReload returns the fault of a mistake that only the agent reports. text is the agent's account.
func (e *exam) refusedReload(text string) []Finding {
	return e.reload(Fault(text, "Correct the file if you haven't yet, then reload the agent"))
}
