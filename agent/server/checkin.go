package server

import (
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/wire"
)

// checkInRoute returns the call with which an outbound-only agent reports. take is Config.CheckIn.
func checkInRoute(take func(awa.Caller, awa.Self) *awa.Goodbye) route {
	return route{wire.PathCheckIn, "POST", awa.RoleMember, anAgent, func(_ *handler, r *request) error {
		var b wire.PingBody
		if err := r.readBody(&b, "the answer to GET /ping"); err != nil {
			return err
		}
		if err := b.Status.Check(); err != nil {
			return badInput("%v", err)
		}
		if b.Status.UID != r.from.UID {
			return badInput("an agent can only report on itself: the uid differs from the header %s", wire.HeaderUID)
		}
		var a wire.CheckInAnswer
		if goodbye := take(r.from, b.Status); goodbye != nil {
			a.Goodbye = &wire.OpinionGoodbye{Reason: goodbye.Reason, Instance: goodbye.Instance}
		}
		return answer(r.RequestCtx, a)
	}}
}
