package doctor

import (
	"context"
	"fmt"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/words"
)

// lostAddress returns the listed address that this server has lost, or nil if it has none or my_host replaces it already.
func (e *exam) lostAddress() *daemon.LostAddress {
	lost := daemon.ReadLostAddress(e.DataDir)
	if lost == nil || e.OutboundOnly || (!lost.IsFollowed && lost.Listed != e.Host) {
		return nil
	}
	return lost
}

// ownAddress reports that an interface has replaced the listed address. That needs no other agent.
func ownAddress(_ context.Context, e *exam) []Finding {
	lost := e.lostAddress()
	if lost == nil {
		return nil
	}
	const joinAgain = "run awa-agent join HOST, with the present address of another server for HOST"
	text := fmt.Sprintf("%s is listed at %s, but its address has changed to %s", e.Name, lost.Listed, lost.Present)
	others := e.witnesses()
	switch {
	case lost.IsFollowed && others == nil:
		return Fault(text, "To move its node there, "+joinAgain)
	case lost.IsFollowed:
		return Fault(text, "If its node doesn't move there by itself, join again",
			"awa-agent join "+words.ShellWord(others[0].Addr()))
	case others == nil:
		remedy := "If all servers have new addresses, you must later " + joinAgain + ". First register this one"
		return e.then("restart", Fault(text, remedy, e.Set("my_host", lost.Present)))
	}
	return e.then("restart", Fault(text, "Register its new address", e.Set("my_host", lost.Present)))
}
