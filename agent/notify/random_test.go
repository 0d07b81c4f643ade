package notify

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// Random faults must not break three rules: a problem that check_awa has shown for a minute has been sent, no message is
// false, and every alarm ends. AWA_TEST_SEEDS is the number of runs. A seed fixes the faults, but not the timing of the
// sweeps.
func TestRandom(t *testing.T) {
	seeds := testaid.Seeds(t, 20)
	var mu sync.Mutex
	total := counts{}
	t.Cleanup(func() {
		for _, what := range slices.Sorted(maps.Keys(total)) {
			t.Logf("%8d %s", total[what], what)
		}
		if twice, all := total[repeatedEvents], total[allEvents]; seeds >= 50 && twice*5 > all {
			t.Errorf("%d of %d events told people nothing new", twice, all)
		}
	})
	for seed := range seeds {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(uint64(seed), 50))
			withWorld(t, 1+random.IntN(7), random.IntN(6), func(w *world) {
				f := newFaultInjector(w, random)
				f.planUnchecked(rand.New(rand.NewPCG(uint64(seed), 51)), 25*time.Minute)
				f.planHealth(rand.New(rand.NewPCG(uint64(seed), 52)), 25*time.Minute)
				f.play(25 * time.Minute)
				if seed%10 != 0 { // the warning's hour would make a run three times as long
					w.dismissCrashes()
				}
				f.judge.finish()
				mu.Lock()
				defer mu.Unlock()
				for what, n := range f.judge.counts {
					total[what] += n
				}
			})
		})
	}
}

// faultInjector causes faults in a world, and repairs them.
type faultInjector struct {
	*world
	*rand.Rand
	judge  *judge
	second int
	agenda map[int][]func() // by second
	// busyUntil has the second until which a server, or its link, check or service, has a fault.
	busyUntil map[any]int
}

func newFaultInjector(w *world, random *rand.Rand) *faultInjector {
	f := &faultInjector{world: w, Rand: random, agenda: map[int][]func(){}, busyUntil: map[any]int{}}
	for i, s := range w.servers {
		s.node.Labels = map[string]string{"rack": fmt.Sprint("r", i%2)}
		if s.hasAgent && f.IntN(2) == 0 {
			s.check = awa.CheckOK
		}
	}
	w.addService(&service{name: "script", isScript: true, options: options{repeat: f.oneOf(0, 2*time.Minute)}}, f.holders()...)
	w.addService(&service{name: "chat", options: options{routes: f.routes(3)}}, f.holders()...)
	pager := options{after: f.oneOf(0, 90*time.Second), repeat: f.oneOf(0, 0, 3*time.Minute), routes: f.routes(1)}
	w.addService(&service{name: "pager", options: pager}, f.holders()...)
	f.judge = newJudge(w)
	w.begin()
	return f
}

// routes returns one or two random routes with a probability of 1/oneIn, and otherwise nil.
func (f *faultInjector) routes(oneIn int) (all Routes) {
	if f.IntN(oneIn) > 0 {
		return nil
	}
	for range 1 + f.IntN(2) {
		r := Route{CriticalOnly: f.IntN(2) == 0}
		if f.IntN(3) > 0 {
			r.Labels = map[string]string{"rack": fmt.Sprint("r", f.IntN(2))}
		}
		all = append(all, r)
	}
	return all
}

// holders chooses the agents that get a channel: all of them, or a random subset.
func (f *faultInjector) holders() []*server {
	all := f.agents()
	if f.IntN(2) == 0 {
		return all
	}
	f.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:1+f.IntN(len(all))]
}

func (f *faultInjector) oneOf(all ...time.Duration) time.Duration { return all[f.IntN(len(all))] }

// play causes faults for a time, and then waits until the last one is repaired.
func (f *faultInjector) play(d time.Duration) {
	faults := []func(){f.powerLoss, f.powerLoss, f.rackLoss, f.crash, f.hungAgent, f.uplinkLoss, f.brokenPath, f.closedPort,
		f.flapping, f.reboot, f.restarts, f.maintenance, f.restartOfAll, f.failingCheck, f.flappingCheck, f.fullDisk,
		f.failingService}
	pace := 20 + f.IntN(100) // the mean number of seconds between faults
	for ; f.second < int(d.Seconds()) || len(f.agenda) > 0; f.second++ {
		if f.second < int(d.Seconds()) && f.IntN(pace) == 0 {
			faults[f.IntN(len(faults))]()
		}
		for _, step := range f.agenda[f.second] {
			step()
		}
		delete(f.agenda, f.second)
		f.advance(time.Second)
	}
}

// schedule plans a step for some seconds from now.
func (f *faultInjector) schedule(seconds int, step func()) {
	f.agenda[f.second+seconds] = append(f.agenda[f.second+seconds], step)
}

// duration returns a fault's length in seconds: very short, about as long as a message waits, or minutes.
func (f *faultInjector) duration() int {
	return []int{1 + f.IntN(12), 10 + f.IntN(60), 70 + f.IntN(300)}[f.IntN(3)]
}

// claim reserves a thing for a fault, and reports whether it had none.
func (f *faultInjector) claim(thing any, seconds int) bool {
	if f.busyUntil[thing] >= f.second && f.busyUntil[thing] > 0 {
		return false
	}
	f.busyUntil[thing] = f.second + seconds
	return true
}

// scheduleFault schedules a fault for now and its repair for later, unless the thing has a fault already.
func (f *faultInjector) scheduleFault(thing any, seconds int, fault, repair func()) {
	if f.claim(thing, seconds) {
		f.schedule(0, fault)
		f.schedule(seconds, repair)
	}
}

// component names a part of a server that can fail by itself.
type component struct {
	of   *server
	name string
}

func (f *faultInjector) anyServer() *server { return f.servers[f.IntN(len(f.servers))] }
func (f *faultInjector) anyAgent() *server  { return f.servers[f.IntN(len(f.agents()))] }

func (f *faultInjector) losePower(s *server, seconds int) {
	f.scheduleFault(s, seconds, func() { f.powerOff(s) }, func() { f.powerOn(s) })
}

func (f *faultInjector) powerLoss() { f.losePower(f.anyServer(), f.duration()) }

func (f *faultInjector) rackLoss() {
	rack, seconds := f.anyServer().node.Labels["rack"], f.duration()
	for _, s := range f.servers {
		if s.node.Labels["rack"] == rack {
			f.losePower(s, seconds+f.IntN(10))
		}
	}
}

func (f *faultInjector) crash() {
	s := f.anyServer()
	f.scheduleFault(s, f.duration(), func() { f.kill(s) }, func() { f.start(s) })
}

func (f *faultInjector) hungAgent() {
	s := f.anyAgent()
	f.scheduleFault(s, f.duration(), func() { f.hang(s) }, func() { f.resume(s) })
}

func (f *faultInjector) uplinkLoss() {
	s := f.anyServer()
	f.scheduleFault(component{s, "link"}, f.duration(), func() { f.setLink(s, false) }, func() { f.setLink(s, true) })
}

func (f *faultInjector) cut(from, to *server, seconds int) {
	if from != to {
		f.scheduleFault(path{from, to}, seconds, func() { f.block(from, to, true) }, func() { f.block(from, to, false) })
	}
}

// brokenPath cuts one agent off from one node, or from all while it still reaches the services.
func (f *faultInjector) brokenPath() {
	a, others, seconds := f.anyAgent(), f.servers, f.duration()
	if f.IntN(2) == 0 {
		others = []*server{f.anyServer()}
	}
	for _, s := range others {
		f.cut(a, s, seconds)
		f.cut(s, a, seconds)
	}
}

// closedPort lets a firewall drop all connections to a server.
func (f *faultInjector) closedPort() {
	s, seconds := f.anyServer(), f.duration()
	for _, a := range f.agents() {
		f.cut(a, s, seconds)
	}
}

// alternate schedules several short faults, and then one of random length.
func (f *faultInjector) alternate(thing any, fault, repair func()) {
	var moments []int
	end := 0
	for range 2 * (3 + f.IntN(4)) {
		moments = append(moments, end)
		end += 6 + f.IntN(20)
	}
	moments = append(moments, end, end+f.duration())
	if !f.claim(thing, moments[len(moments)-1]) {
		return
	}
	for i, second := range moments {
		f.schedule(second, []func(){fault, repair}[i%2])
	}
}

func (f *faultInjector) flapping() {
	s := f.anyServer()
	f.alternate(component{s, "link"}, func() { f.setLink(s, false) }, func() { f.setLink(s, true) })
}

// announce stops an agent with a goodbye, and starts it again after a time.
func (f *faultInjector) announce(s *server, why awa.StopReason, delay, seconds int) {
	f.schedule(delay, func() {
		f.judge.recordGoodbye(s, why, f.stop(s, why))
		if why == awa.StopReboot {
			f.powerOff(s)
		}
	})
	f.schedule(delay+seconds, func() {
		if why == awa.StopReboot {
			f.powerOn(s)
		} else {
			f.start(s)
		}
	})
}

func (f *faultInjector) reboot() {
	s, seconds := f.anyAgent(), []int{f.duration(), f.duration(), 17 * 60}[f.IntN(3)]
	if f.claim(s, seconds) {
		f.announce(s, awa.StopReboot, 0, seconds)
	}
}

// restarts restarts an agent several times, as an administrator who changes its configuration does.
func (f *faultInjector) restarts() {
	const every = 20
	s, times := f.anyAgent(), 1+f.IntN(7)
	if !f.claim(s, times*every) {
		return
	}
	for i := range times {
		f.announce(s, awa.StopRestart, i*every, 1+f.IntN(8))
	}
}

func (f *faultInjector) restartOfAll() {
	seconds := f.duration()
	for _, s := range f.agents() {
		if own := seconds + f.IntN(5); f.claim(s, own) {
			f.announce(s, awa.StopService, 0, own)
		}
	}
}

func (f *faultInjector) maintenance() {
	s, seconds := f.anyServer(), f.duration()
	maintain := func() { f.maintain(s, time.Duration(seconds)*time.Second) }
	f.scheduleFault(component{s, "maintenance"}, seconds, maintain, func() {})
	if f.IntN(2) == 0 {
		f.losePower(s, f.duration())
	}
}

func (f *faultInjector) breakCheck(s *server) {
	f.setCheck(s, []awa.CheckState{awa.CheckWarning, awa.CheckCritical}[f.IntN(2)])
}

func (f *faultInjector) failingCheck() {
	s := f.anyAgent()
	f.scheduleFault(component{s, "check"}, f.duration(), func() { f.breakCheck(s) }, func() { f.setCheck(s, awa.CheckOK) })
}

func (f *faultInjector) flappingCheck() {
	s := f.anyAgent()
	f.alternate(component{s, "check"}, func() { f.breakCheck(s) }, func() { f.setCheck(s, awa.CheckOK) })
}

func (f *faultInjector) fullDisk() {
	s := f.anyAgent()
	fill := func(full bool) func() {
		return func() {
			f.change(fmt.Sprint("the disk of ", s.node.Name, " is full: ", full), func() { s.diskFull = full })
		}
	}
	f.scheduleFault(component{s, "disk"}, f.duration(), fill(true), fill(false))
}

// planUnchecked schedules random periods within d in which nodes without an agent are not checked, regardless of their
// other faults.
func (f *faultInjector) planUnchecked(random *rand.Rand, d time.Duration) {
	for _, s := range f.servers[len(f.agents()):] {
		for at := random.IntN(1500); at < int(d.Seconds()); at += 1 + random.IntN(1500) {
			f.schedule(at, func() { f.setSymptom(s, awa.CauseCantPing) })
			at += 1 + random.IntN(200)
			f.schedule(at, func() { f.setSymptom(s, awa.CauseOther) })
		}
	}
}

// planHealth lets most agents report crashes and loss, and schedules random periods of loss within d, regardless of other
// faults. In one period the blame can move between a link and a path, and the figure can be missing.
func (f *faultInjector) planHealth(random *rand.Rand, d time.Duration) {
	agents := f.agents()
	for _, s := range agents {
		if random.IntN(5) == 0 { // it runs a released version
			continue
		}
		measure := func(measured bool) {
			f.change(fmt.Sprint(s.node.Name, " measures its loss: ", measured), func() { s.loss.measured = measured })
		}
		f.change(s.node.Name+" notes crashes", func() { s.notesCrashes = true })
		measure(true)
		for at := random.IntN(2000); at < int(d.Seconds()); at += 1 + random.IntN(2000) {
			for range 1 + random.IntN(3) {
				from := agents[random.IntN(len(agents))]
				if from == s || random.IntN(2) == 0 {
					from = nil
				}
				measured := random.IntN(5) > 0
				f.schedule(at, func() { f.setLoss(s, from == nil, from) })
				f.schedule(at, func() { measure(measured) })
				at += 1 + random.IntN(200)
			}
			f.schedule(at, func() { f.setLoss(s, false, nil) })
			f.schedule(at, func() { measure(true) })
		}
	}
}

func (f *faultInjector) failingService() {
	s := f.services[f.IntN(len(f.services))]
	m := []behavior{isSlow, refuses, isBusy, hangs, failsAfterDelivery}[f.IntN(5)]
	f.scheduleFault(s, f.duration(), func() { f.setBehavior(s, m) }, func() { f.setBehavior(s, accepts) })
}
