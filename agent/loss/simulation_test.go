package loss

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// world is a cluster on a simulated clock, in which each sample is lost at random.
type world struct {
	random   *rand.Rand
	interval time.Duration
	check    int // number of checks so far
	agents   []*simAgent
}

type simAgent struct {
	name    string
	in, out []*simPath
	verdict Verdict
}

// simPath is one direction between two agents.
type simPath struct {
	from, to *simAgent
	rate     float64
	lost     []int // the checks within the window that lost a sample, the oldest first
	next     int   // the check that loses the next one
}

// newWorld returns agents that have run for ten minutes with the given share of lost packets on all paths.
func newWorld(seed uint64, agents int, rate float64) *world {
	w := &world{random: rand.New(rand.NewPCG(seed, uint64(agents))), interval: awa.DefaultWatch}
	if agents > awa.WatchAllMost {
		w.interval /= 2
	}
	for i := range agents {
		w.agents = append(w.agents, &simAgent{name: fmt.Sprint("n", i)})
	}
	for _, from := range w.agents {
		share := awa.WatchShareOf(from.name, agents)
		for id, to := range w.agents {
			if to != from && share.Has(uint64(id)) {
				p := &simPath{from: from, to: to}
				w.setRate(rate, p)
				from.out = append(from.out, p)
				to.in = append(to.in, p)
			}
		}
	}
	w.advance(awa.MaxSamples)
	return w
}

func (w *world) setRate(rate float64, paths ...*simPath) {
	for _, p := range paths {
		p.rate = rate
		p.next = w.check + w.gap(rate)
	}
}

// gap returns the number of checks until the next lost sample.
func (w *world) gap(rate float64) int {
	if rate == 0 {
		return math.MaxInt32
	}
	return 1 + int(w.random.ExpFloat64()/-math.Log1p(-rate))
}

func (w *world) now() time.Time { return time.Unix(0, 0).Add(time.Duration(w.check) * w.interval) }

// advance runs some checks, and then judges each agent.
func (w *world) advance(checks int) {
	w.check += checks
	for _, a := range w.agents {
		for _, p := range a.in {
			for p.next <= w.check {
				p.lost = append(p.lost, p.next)
				p.next += w.gap(p.rate)
			}
			for len(p.lost) > 0 && p.lost[0] <= w.check-awa.MaxSamples {
				p.lost = p.lost[1:]
			}
		}
	}
	for _, a := range w.agents {
		isQuiet := a.verdict.Link.IsZero() && len(a.verdict.Suspects) == 0 && isFarBelowLimits(a.in) && isFarBelowLimits(a.out)
		if !isQuiet {
			a.verdict = Judge(a.verdict, w.pathsOf(a), w.now(), waitChecks*awa.DefaultWatch)
		}
	}
}

// isFarBelowLimits reports whether neither a path nor all of them together have enough lost samples for any blame.
// Not judging those makes a hundred days of 30,000 paths affordable.
func isFarBelowLimits(paths []*simPath) bool {
	total := 0
	for _, p := range paths {
		if len(p.lost) >= manyLost-1 {
			return false
		}
		total += len(p.lost)
	}
	return count{len(paths) * awa.MaxSamples, total}.percent() < linkPercent-1
}

func (w *world) pathsOf(a *simAgent) []Path {
	var paths []Path
	for _, p := range a.in {
		paths = append(paths, Path{Agent: p.from.name, In: w.samplesOf(p), AgentBlamed: !p.from.verdict.Link.IsZero()})
	}
	for _, p := range a.out {
		i := slices.IndexFunc(paths, func(known Path) bool { return known.Agent == p.to.name })
		if i < 0 {
			i = len(paths)
			paths = append(paths, Path{Agent: p.to.name, AgentBlamed: !p.to.verdict.Link.IsZero()})
		}
		paths[i].Out = w.samplesOf(p)
	}
	return paths
}

func (w *world) samplesOf(p *simPath) awa.Samples {
	var s awa.Samples
	lost := p.lost
	for check := w.check - awa.MaxSamples + 1; check <= w.check; check++ {
		isLost := len(lost) > 0 && lost[0] == check
		if isLost {
			lost = lost[1:]
		}
		s = s.Add(isLost)
	}
	return s
}

// warnings returns the percentage of everything that is blamed, by "n1" for a link or "n0>n1" for a path.
func (w *world) warnings() map[string]float64 {
	var all map[string]float64
	add := func(what string, percent float64) {
		if all == nil {
			all = map[string]float64{}
		}
		all[what] = percent
	}
	for _, a := range w.agents {
		if !a.verdict.Link.IsZero() {
			add(a.name, a.verdict.Percent)
		}
		for _, s := range a.verdict.Suspects {
			if s.Blamed {
				add(s.Agent+">"+a.name, s.Percent)
			}
		}
	}
	return all
}

// TestSimulation counts the warnings about 0.5 % loss, in one day or in AWA_TEST_SEEDS days.
func TestSimulation(t *testing.T) {
	testaid.Slow(t)
	days := testaid.Seeds(t, 1)
	for _, agents := range []int{2, 3, 5, 300} {
		w := newWorld(1, agents, 0.005)
		step := 1
		if agents > awa.WatchAllMost {
			step = slotChecks // shorter than the wait for a path, so that none is missed
		}
		falseWarnings := 0
		var before map[string]float64
		for end := w.now().Add(time.Duration(days) * 24 * time.Hour); w.now().Before(end); {
			w.advance(step)
			current := w.warnings()
			for what := range current {
				if _, known := before[what]; !known {
					falseWarnings++
				}
			}
			before = current
		}
		t.Logf("%d agents: %d false warnings in %d days", agents, falseWarnings, days)
		if falseWarnings > days/100 {
			t.Errorf("%d agents: want at most one in 100 days", agents)
		}
	}
}

// outcome is what a world made of 15 minutes of loss.
type outcome struct {
	found, ended time.Duration // after the loss began, and after it ended
	first, last  float64       // the percentage when it was found, and at the end of the loss
	wrong        []string      // anything else that was blamed
}

// suffer makes some paths lose packets for 15 minutes, and then runs until nothing is blamed. want is the true culprit.
func (w *world) suffer(rate float64, paths []*simPath, want string) outcome {
	o := outcome{found: math.MaxInt64}
	usual := paths[0].rate
	look := func() (percent float64, isBlamed bool) {
		w.advance(1)
		all := w.warnings()
		for what := range all {
			if what != want && !slices.Contains(o.wrong, what) {
				o.wrong = append(o.wrong, what)
			}
		}
		percent, isBlamed = all[want]
		return percent, isBlamed
	}
	w.setRate(rate, paths...)
	for began := w.now(); w.now().Sub(began) < 15*time.Minute; {
		percent, isBlamed := look()
		if isBlamed && o.first == 0 {
			o.first = percent
			o.found = w.now().Sub(began)
		}
		o.last = percent
	}
	w.setRate(usual, paths...)
	for healed := w.now(); len(w.warnings()) > 0; {
		look()
		o.ended = w.now().Sub(healed)
	}
	return o
}

func TestSimulation_findsLoss(t *testing.T) {
	testaid.Slow(t)
	inbound := func(a *simAgent) []*simPath { return a.in }
	outbound := func(a *simAgent) []*simPath { return a.out }
	onePath := func(a *simAgent) []*simPath { return a.in[:1] }
	for name, c := range map[string]struct {
		agents  int
		percent float64
		paths   func(*simAgent) []*simPath
		want    string
		within  time.Duration
		// nearAtFirst is in how many trials the first figure is within a third. Ten lost samples are 30 % off by chance.
		nearAtFirst int
	}{
		"inbound":               {5, 20, inbound, "n1", 5 * time.Minute, 80},
		"outbound":              {5, 20, outbound, "n1", 5 * time.Minute, 80},
		"half":                  {5, 50, inbound, "n1", 2 * time.Minute, 80},
		"three agents":          {3, 20, inbound, "n1", 5 * time.Minute, 60},
		"one path":              {5, 20, onePath, "n0>n1", 10 * time.Minute, 80},
		"one path among three":  {3, 20, onePath, "n0>n1", 10 * time.Minute, 80},
		"two agents have paths": {2, 20, inbound, "n0>n1", 8 * time.Minute, 60},
	} {
		t.Run(name, func(t *testing.T) {
			const trials = 100
			isNear := func(percent float64) bool { return math.Abs(percent-c.percent) <= c.percent/3 }
			var inTime, nearAtFirst, nearAtLast, endedInTime, right int
			add := func(counter *int, ok bool) {
				if ok {
					*counter++
				}
			}
			for seed := range uint64(trials) {
				w := newWorld(seed, c.agents, 0.001)
				o := w.suffer(c.percent/100, c.paths(w.agents[1]), c.want)
				add(&inTime, o.found <= c.within)
				add(&nearAtFirst, isNear(o.first))
				add(&nearAtLast, isNear(o.last))
				add(&endedInTime, o.ended <= 11*time.Minute)
				add(&right, len(o.wrong) == 0)
			}
			t.Logf("of %d trials: %d in time, figure within a third in %d at first and %d later, %d ended in time, "+
				"%d blamed nothing else", trials, inTime, nearAtFirst, nearAtLast, endedInTime, right)
			if inTime < 95 || nearAtFirst < c.nearAtFirst || nearAtLast < 85 || endedInTime < trials || right < trials {
				t.Errorf("want 95, %d, 85, all and all", c.nearAtFirst)
			}
		})
	}
}
