package sim_test

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
)

// The faults of TestRandom.

// faults returns the faults of one story. One that is listed twice happens twice as often.
func (f *fate) faults() []func() {
	all := []func(){
		f.powerLoss, f.powerLoss, f.siteLoss, f.crash, f.hungAgent, f.busyAgent, f.flapping, f.relapse,
		f.uplinkLoss, f.agentCutOff, f.closedPort, f.onlyOneReaches, f.siteCut, f.nameServerLoss,
		f.reboot, f.restarts, f.restartOfAll, f.maintenance, f.silencedDeath,
		f.failingCheck, f.flappingCheck, f.fullDisk, f.failingService,
	}
	if len(f.ordinaryAgents()) > 2 {
		all = append(all, f.pathBreak, f.pathBreak, f.pathsOfOneEnd, f.pathsBetweenSites, f.pathClosure, f.pathClosure)
	}
	if len(f.ordinaryAgents()) > 1 {
		all = append(all, f.lockout, f.shutPath)
	}
	if len(f.devices()) > 0 {
		all = append(all, f.routeLoss, f.pingForbidden, f.pingLimit)
	}
	if len(f.nodes) > 30 {
		all = append(all, f.rackLoss, f.rackLoss, f.rackLoss, f.rackLoss, f.maintenance)
	} else if f.oneIn(3) { // its alarms take long to end
		all = append(all, f.lossyLink, f.lossyLink, f.lossyPath)
	}
	return all
}

// schedule plans a step for some seconds from now.
func (f *fate) schedule(seconds int, step func()) {
	f.agenda[f.second+seconds] = append(f.agenda[f.second+seconds], step)
}

// duration returns a fault's length in seconds: very short, about as long as a message waits, or minutes.
func (f *fate) duration() int { return oneOf(f, 1+f.IntN(12), 10+f.IntN(60), 70+f.IntN(300)) }

// claim reserves a thing for a fault, and reports whether it had none.
func (f *fate) claim(thing string, seconds int) bool {
	if until, ok := f.busyUntil[thing]; ok && until >= f.second {
		return false
	}
	f.busyUntil[thing] = f.second + seconds
	return true
}

// hold sets a fault now and ends it after some seconds, unless the thing has a fault already.
func (f *fate) hold(thing string, seconds int, set func(isBroken bool)) {
	if f.claim(thing, seconds) {
		f.schedule(0, func() { set(true) })
		f.schedule(seconds, func() { set(false) })
	}
}

// alternate is like hold for several short faults, and then one of random length.
func (f *fate) alternate(thing string, set func(isBroken bool)) {
	var moments []int
	end := 0
	for range 2 * (3 + f.IntN(4)) {
		moments = append(moments, end)
		end += 6 + f.IntN(20)
	}
	moments = append(moments, end, end+f.duration())
	if f.claim(thing, moments[len(moments)-1]) {
		for i, second := range moments {
			f.schedule(second, func() { set(i%2 == 0) })
		}
	}
}

// choose returns the first value while something is broken, and otherwise the second.
func choose[T any](isBroken bool, broken, whole T) T {
	if isBroken {
		return broken
	}
	return whole
}

// losePower turns off those of the servers that have no fault. They return within ten seconds of each other.
func (f *fate) losePower(seconds int, names ...string) {
	const spread = 10
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !f.claim(name, seconds+spread) })
	if len(names) == 0 {
		return
	}
	f.schedule(0, func() { f.PowerOff(names...) })
	delay := 0
	for some := range slices.Chunk(names, 1+len(names)/spread) {
		f.schedule(seconds+delay, func() { f.PowerOn(some...) })
		delay = f.IntN(spread)
	}
}

func (f *fate) powerLoss() { f.losePower(f.duration(), f.anyNode()) }
func (f *fate) siteLoss()  { f.losePower(f.duration(), f.sites[f.anySite()]...) }

// relapse lets a server lose power twice, and then for minutes.
func (f *fate) relapse() {
	const short, back, long = 45, 90, 300
	name := f.anyNode()
	moments := []int{0, short, short + back, 2*short + back, 2 * (short + back), 2*(short+back) + long}
	if len(f.nodes) < 15 && f.claim(name, moments[len(moments)-1]) {
		for i, second := range moments {
			f.schedule(second, func() { choose(i%2 == 0, f.PowerOff, f.PowerOn)(name) })
		}
	}
}

func (f *fate) rackLoss() {
	size := len(f.nodes) / 4
	rack := f.nodes[f.IntN(len(f.nodes)-size):][:size]
	if f.oneIn(2) {
		f.maintain(oneOf(f, rack...))
	}
	f.losePower(f.duration(), rack...)
}

// crash kills an agent, or the service on a port. The local check of a new agent has no result at first.
func (f *fate) crash() {
	name, seconds := f.anyNode(), f.duration()
	f.hold(name, seconds, func(isBroken bool) { choose(isBroken, f.Kill, f.Start)(name) })
	if slices.Contains(f.agents, name) && f.claim("check of "+name, seconds+20) {
		f.schedule(seconds, func() { f.SetCheck(name, awa.CheckPending) })
		f.schedule(seconds+1+f.IntN(19), func() { f.SetCheck(name, awa.CheckOK) })
	}
}

func (f *fate) hungAgent() {
	name := f.anyAgent()
	f.hold(name, f.duration(), func(isBroken bool) { choose(isBroken, f.Hang, f.Resume)(name) })
}

func (f *fate) busyAgent() {
	name := f.anyAgent()
	f.hold("processors of "+name, 1+f.IntN(3), func(isBroken bool) { f.SetBusy(name, isBroken) })
}

func (f *fate) uplinkLoss() {
	name := f.anyNode()
	f.hold("link of "+name, f.duration(), func(isBroken bool) { f.SetLink(name, !isBroken) })
}

func (f *fate) flapping() {
	name := f.anyNode()
	f.alternate("link of "+name, func(isBroken bool) { f.SetLink(name, !isBroken) })
}

func (f *fate) block(from, to string, seconds int) {
	if from != to {
		f.hold(from+" to "+to, seconds, func(isBroken bool) { f.Block(from, to, isBroken) })
	}
}

// agentCutOff cuts one agent off from one node, or from all while it still reaches the services.
func (f *fate) agentCutOff() {
	agent, others, seconds := f.anyAgent(), f.nodes, f.duration()
	if f.oneIn(2) || len(others) > 30 {
		others = []string{f.anyNode()}
	}
	for _, other := range others {
		f.block(agent, other, seconds)
		f.block(other, agent, seconds)
	}
}

// directions returns the directions in which the paths between two groups fail: all one way, or both ways.
func (f *fate) directions(some, others []string) (all [][2]string) {
	there, back := true, true
	if f.oneIn(2) {
		there = f.oneIn(2)
		back = !there
	}
	for _, a := range some {
		for _, b := range others {
			if there {
				all = append(all, [2]string{a, b})
			}
			if back {
				all = append(all, [2]string{b, a})
			}
		}
	}
	return all
}

// onePath returns the directions that fail between two ordinary agents.
func (f *fate) onePath() [][2]string {
	agents := f.shuffled(f.ordinaryAgents())
	return f.directions(agents[:1], agents[1:2])
}

// starOfPaths is like onePath for an agent and some others. At least one agent still reaches them all.
func (f *fate) starOfPaths() [][2]string {
	agents := f.shuffled(f.ordinaryAgents())
	return f.directions(agents[:1], agents[1:2+f.IntN(len(agents)-2)])
}

// sitePaths is like onePath for the agents of the two sites. One agent still reaches them all.
func (f *fate) sitePaths() [][2]string {
	agents := f.shuffled(f.ordinaryAgents())[1:]
	at := func(site string) []string {
		return slices.DeleteFunc(slices.Clone(agents), func(name string) bool { return !slices.Contains(f.sites[site], name) })
	}
	return f.directions(at("a"), at("b"))
}

func (f *fate) blockAll(directions [][2]string, seconds int) {
	for _, d := range directions {
		f.block(d[0], d[1], seconds)
	}
}

func (f *fate) pathBreak()         { f.blockAll(f.onePath(), oneOf(f, 0, 60)+f.duration()) }
func (f *fate) pathsOfOneEnd()     { f.blockAll(f.starOfPaths(), 60+f.duration()) }
func (f *fate) pathsBetweenSites() { f.blockAll(f.sitePaths(), 60+f.duration()) }

// pathClosure closes a path on purpose and accepts that, before or after its alarm. Meanwhile an end can have trouble.
// When the path has worked for a while, it can break again.
func (f *fate) pathClosure() {
	const worksFor = 45
	path, acceptedAfter := f.onePath(), 1+f.IntN(70)
	seconds := acceptedAfter + 60 + f.duration()
	if !f.claim("a closed path", seconds) {
		return
	}
	f.blockAll(path, seconds)
	f.schedule(acceptedAfter, func() { f.AcceptPath(path[0][0], path[0][1]) })
	f.schedule(acceptedAfter+f.IntN(60), func() { f.troubleOf(path[0][f.IntN(2)]) })
	if f.oneIn(2) {
		f.schedule(seconds+worksFor, func() { f.blockAll(path, 60+f.duration()) })
	}
}

// troubleOf lets an agent's server die, reboot, or fail its check.
func (f *fate) troubleOf(name string) {
	switch seconds := 60 + f.duration(); f.IntN(3) {
	case 0:
		f.losePower(seconds, name)
	case 1:
		f.rebootOf(name, f.duration())
	default:
		thing, set := f.checkOf(name)
		f.hold(thing, seconds, set)
	}
}

// firewall lets a server drop what all agents but one send.
func (f *fate) firewall(name, except string, seconds int) {
	for _, agent := range f.agents {
		if agent != except {
			f.block(agent, name, seconds)
		}
	}
}

func (f *fate) closedPort()     { f.firewall(f.anyNode(), "", f.duration()) }
func (f *fate) onlyOneReaches() { f.firewall(f.anyNode(), f.anyAgent(), 60+f.duration()) }
func (f *fate) siteCut()        { f.hold("line", f.duration(), f.CutSites) }

// shut lets a stateful firewall drop the new connections of some agents to a server.
func (f *fate) shut(agents []string, to string, seconds int) {
	for _, from := range agents {
		f.hold(from+" to "+to, seconds, func(isBroken bool) { f.BlockNew(from, to, isBroken) })
	}
}

func (f *fate) lockout() {
	agents := f.shuffled(f.ordinaryAgents())
	f.shut(agents[1:], agents[0], 60+f.duration())
}

func (f *fate) shutPath() {
	agents := f.shuffled(f.ordinaryAgents())
	f.shut(agents[1:2], agents[0], 120+f.duration())
}

func (f *fate) nameServerLoss() {
	f.hold("name server", f.duration(), func(isBroken bool) { f.SetNameServer(!isBroken) })
}

func (f *fate) routeLoss() {
	name := oneOf(f, f.devices()...)
	f.hold("route to "+name, f.duration(), func(isBroken bool) { f.SetRoute(name, !isBroken) })
}

func (f *fate) pingForbidden() {
	name := f.anyAgent()
	f.hold("permission of "+name, f.duration(), func(isBroken bool) { f.ForbidPing(name, isBroken) })
}

func (f *fate) pingLimit() {
	name := oneOf(f, f.devices()...)
	f.hold("firewall of "+name, f.duration(), func(isBroken bool) { f.LimitPing(name, choose(isBroken, 1, 0)) })
	f.hold("firewall", f.duration(), func(isBroken bool) { f.LimitAllPings(choose(isBroken, 100, 0)) })
}

func (f *fate) lossyLink() {
	name, share := f.anyNode(), oneOf(f, 0.02, 0.2, 0.4)
	f.hold("cable of "+name, 120+f.duration(), func(isBroken bool) { f.SetLoss(name, choose(isBroken, share, 0)) })
}

func (f *fate) lossyPath() {
	from, to := f.anyAgent(), f.anyNode()
	f.hold("a path", 240+f.duration(), func(isBroken bool) { f.SetPathLoss(from, to, choose(isBroken, 0.3, 0)) })
}

// announce stops an agent with a goodbye after a delay, and starts it again some seconds later.
func (f *fate) announce(name string, why awa.StopReason, delay, seconds int) {
	f.schedule(delay, func() { f.Stop(name, why) })
	if why == awa.StopReboot {
		f.schedule(delay, func() { f.PowerOff(name) })
		f.schedule(delay+seconds, func() { f.PowerOn(name) })
	} else {
		f.schedule(delay+seconds, func() { f.Start(name) })
	}
}

func (f *fate) reboot() {
	name, seconds := f.anyAgent(), f.duration()
	if f.oneIn(6) && len(f.nodes) <= 30 {
		seconds = 17 * 60
	}
	f.rebootOf(name, seconds)
}

func (f *fate) rebootOf(name string, seconds int) {
	if f.claim(name, seconds) {
		f.announce(name, awa.StopReboot, 0, seconds)
	}
}

// restarts restarts an agent several times, as an administrator who changes its configuration does.
func (f *fate) restarts() {
	const every = 20
	name, times := f.anyAgent(), 1+f.IntN(7)
	if f.claim(name, times*every) {
		for i := range times {
			f.announce(name, awa.StopRestart, i*every, 1+f.IntN(8))
		}
	}
}

func (f *fate) restartOfAll() {
	seconds := f.duration()
	for _, name := range f.agents {
		if own := seconds + f.IntN(5); f.claim(name, own) {
			f.announce(name, awa.StopService, 0, own)
		}
	}
}

func (f *fate) maintain(name string) {
	if seconds := f.duration(); f.claim("maintenance of "+name, seconds) {
		f.schedule(0, func() { f.Maintain(name, time.Duration(seconds)*time.Second) })
		f.schedule(seconds, func() {}) // so that the story lasts until then
	}
}

func (f *fate) maintenance() {
	name := f.anyNode()
	f.maintain(name)
	if f.oneIn(2) {
		f.losePower(f.duration(), name)
	}
}

// silencedDeath follows the advice of an alarm. Sometimes the node returns behind a firewall.
func (f *fate) silencedDeath() {
	const silencedAfter, backAfter, lasts = 30, 120, 240
	name := f.anyNode()
	if !f.claim("maintenance of "+name, lasts) {
		return
	}
	f.losePower(backAfter, name)
	if f.oneIn(2) {
		f.firewall(name, f.anyAgent(), lasts)
	}
	f.schedule(silencedAfter, func() { f.MaintainUntilOnline(name) })
	f.schedule(lasts, func() { f.Maintain(name, 0) })
}

func (f *fate) checkOf(name string) (thing string, set func(isBroken bool)) {
	return "check of " + name, func(isBroken bool) {
		f.SetCheck(name, choose(isBroken, oneOf(f, awa.CheckWarning, awa.CheckCritical), awa.CheckOK))
	}
}

func (f *fate) failingCheck() {
	thing, set := f.checkOf(f.anyAgent())
	f.hold(thing, f.duration(), set)
}

func (f *fate) flappingCheck() { f.alternate(f.checkOf(f.anyAgent())) }

func (f *fate) fullDisk() {
	name := oneOf(f, slices.Concat(f.agents, f.nodes[len(f.nodes)-f.options.StandIns:])...)
	f.hold("disk of "+name, f.duration(), func(isBroken bool) { f.FillDisk(name, isBroken) })
}

func (f *fate) failingService() {
	name := oneOf(f, "script", "chat", "pager")
	behavior := oneOf(f, sim.IsSlow, sim.Refuses, sim.IsBusy, sim.Hangs, sim.FailsAfterDelivery)
	f.hold(name, f.duration(), func(isBroken bool) { f.SetService(name, choose(isBroken, behavior, sim.Accepts)) })
}
