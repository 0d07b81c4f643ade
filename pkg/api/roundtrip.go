package api

import (
	"net"
	"strconv"
	"time"

	"are-we-alive/pkg/socket"
	"are-we-alive/pkg/wire"
)

// shortestTick is the shortest wait that any kernel can report.
const shortestTick = time.Millisecond

// roundTripOf returns the value of awa.Self.RoundTrip for an answer that was just read. sent is when the request was
// written to conn.
func roundTripOf(r *response, conn net.Conn, sent time.Time) time.Duration {
	if took := time.Since(sent); took <= shortestTick {
		return took
	}
	times := socket.TimesOf(conn)
	took := time.Since(sent) // after TimesOf, so that it includes all of SinceData
	roundTrip := took - times.SinceData
	ms, err := strconv.ParseUint(r.value(wire.HeaderHeld), 10, 32)
	if held := time.Duration(ms) * time.Millisecond; err == nil && held < roundTrip {
		roundTrip -= held
	}
	// A late tick, as on a virtual machine, or a wrong header must not make the network seem faster than it can be.
	return min(took, max(roundTrip, times.MinRTT))
}
