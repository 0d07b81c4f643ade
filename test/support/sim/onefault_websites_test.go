//go:build !race

package sim_test

import (
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/sim"
)

// The faults of TestOneFault that strike the website w1. Unless it is the website's server, the victim only decides which
// agents have the channel.

const (
	// websiteToldWithin is the time in which a dead or hung website is told.
	websiteToldWithin = 100 * time.Second
	// requestEvery is the longest time between two requests to a website that works, and retryEvery to one that fails.
	requestEvery = time.Minute
	retryEvery   = 30 * time.Second
	// lastAddressesCount is how long the name servers of a website may fail.
	lastAddressesCount = 10 * time.Minute
)

// websiteOutage is a fault that takes w1 offline, while w2 works.
func (p plot) websiteOutage(cause string, set func(w *sim.World, isBroken bool)) *fault {
	f := p.outage([]string{"w1"}, set)
	f.websites = 2
	f.says = []string{sim.URL("w1"), cause}
	f.brief = 10 * time.Second
	f.alarmAfter = f.brief
	f.showsWithin = websiteToldWithin
	f.alarmWithin = websiteToldWithin
	return f.delayEnd(retryEvery)
}

func (p plot) badReply(r sim.Reply, cause string) *fault {
	set := func(w *sim.World, isBroken bool) { w.SetReply(choose(isBroken, r, sim.Replies200), "w1") }
	return only(p.isOrdinary(p.victim), p.websiteOutage(cause, set))
}

func (p plot) failingWebsite() *fault { return p.badReply(sim.Replies503, "503") }
func (p plot) hungWebsite() *fault    { return p.badReply(sim.NeverReplies, "No reply") }

// badBackend is a warning that outlasts its fault. Its stories are long, so only the small set-ups have them.
func (p plot) badBackend() *fault {
	const toldWithin, lastsFor = 3 * time.Minute, 10 * time.Minute
	f := problem(awa.RequestsFail, report.Warning, func(w *sim.World, isBroken bool) {
		w.SetReply(choose(isBroken, sim.RepliesMixed, sim.Replies200), "w1")
	})
	f.websites = 2
	f.says = []string{"Some requests to w1 fail", "503", "% of requests"}
	f.showsWithin = toldWithin
	f.alarmWithin = toldWithin
	return only(p.isOrdinary(p.victim) && p.options.Agents <= 4, f.delayEnd(lastsFor+requestEvery))
}

// lostLine cuts the agents off from all websites, which work. Only agents at two sites can rule their own line out.
func (p plot) lostLine() *fault {
	websites := []string{"w1", "w2"}
	f := p.websiteOutage("", func(w *sim.World, isBroken bool) { block(w, p.agents(), websites, isBroken) })
	f.lost = websites
	f.says = []string{choose(p.sites == nil, "w1 and w2 are offline, or our own line is down", "No answer")}
	return only(p.isOrdinary(p.victim), f)
}

// lookupFailure is a fault of name servers, which is a warning while the last addresses count. Its stories are long, so
// only the small set-ups have them.
func (p plot) lookupFailure(says string, set func(w *sim.World, isBroken bool)) *fault {
	const toldWithin = 2*requestEvery + 2*sweep
	f := problem(awa.LookupFails, report.Warning, set)
	f.websites = 2
	f.says = []string{says}
	f.brief = requestEvery / 2
	f.alarmAfter = requestEvery
	f.alarmWithin = toldWithin
	f.showsWithin = toldWithin
	return only(p.isOrdinary(p.victim) && p.options.Agents <= 4, f.delayEnd(requestEvery))
}

func (p plot) deadDomain() *fault {
	set := func(w *sim.World, isBroken bool) { w.SetDomain("w1", !isBroken) }
	return p.lookupFailure("The name of w1 can't be looked up", set)
}

// websitesWithoutNames is one warning for all websites.
func (p plot) websitesWithoutNames() *fault {
	return p.lookupFailure("w1 and w2 can't be looked up", func(w *sim.World, isBroken bool) { w.SetNameServer(!isBroken) })
}

// websiteServerLoss has the messages of the victim's power loss, and no others.
func (p plot) websiteServerLoss() *fault {
	f := p.powerLoss()
	f.websites = 2
	f.prepare = func(w *sim.World) { w.ServeAt(p.victim, "w1") }
	f.lost = []string{p.victim, "w1"}
	f.showsWithin = websiteToldWithin
	f.clearsWithin += retryEvery
	f.hasNoSilence = true // for the website, because a maintenance covers only its own node
	return only(!p.isInBranch(p.victim), f)
}
