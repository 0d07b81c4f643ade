package probe_test

import (
	"slices"
	"testing"
	"time"

	"are-we-alive/agent/probe"
)

// blink makes the line fail at a time, and then return and fail again after each of these seconds.
func (in *internet) blink(at time.Duration, seconds ...time.Duration) {
	for i, length := range append(seconds, 0) {
		in.changeAfter(at, func() { in.lineIsDown = i%2 == 0 })
		at += length * time.Second
	}
}

// blamesWebsite sweeps for two minutes, and reports whether a sweep had a failure that nothing puts down to the line.
func (in *internet) blamesWebsite() (blames bool) {
	looksWell := func(r probe.Result) bool { return r.Err == nil && r.Web.IsFar && r.Web.FailingMS == 0 }
	isAlone := func(r probe.Result) bool { return fails(r) && r.Web.NoneConnects }
	isDoubted := false
	for range 24 {
		results := in.sweep()
		if slices.ContainsFunc(results, fails) {
			isDoubted = isDoubted || !slices.ContainsFunc(results, looksWell) || slices.ContainsFunc(results, isAlone)
			blames = blames || !isDoubted
		}
	}
	return blames
}

func TestLine_thatBlinksBlamesNoWebsite(t *testing.T) {
	for _, addresses := range []int{30, 3} {
		for _, nextDoor := range []string{"", "10.0.0.1"} {
			for _, pattern := range [][]time.Duration{{20}, {30}, {20, 4, 20}, {18, 2, 18, 2, 18}} {
				for at := 19600 * time.Millisecond; at < 26*time.Second; at += 2200 * time.Millisecond {
					withNewWebsites(t, 30, addresses, func(in *internet) {
						if nextDoor != "" {
							in.change(func() { in.address["site29.test"] = nextDoor })
						}
						in.sweepFor(2 * time.Minute)
						in.blink(at, pattern...)
						if in.blamesWebsite() {
							t.Errorf("%d addresses and %q, %v from %v: a website is blamed", addresses, nextDoor, pattern, at)
						}
					})
				}
			}
		}
	}
}

func TestLine_excusesNoDeadWebsiteAmongOthers(t *testing.T) {
	withWebsites(t, 6, 6, func(in *internet) {
		in.change(func() { in.behavior["192.0.2.5"] = isDark })
		for i := range 10 { // another one is flaky
			in.changeAfter(time.Duration(i)*9*time.Second, func() { in.behavior["192.0.2.0"] = isDark * (1 - i%2) })
		}
		failures, after := in.watch(3 * time.Minute)
		if len(failures) != 1 || failures[0].Web.NoneConnects || after > 90*time.Second {
			t.Errorf("got %+v after %v, want one failure without a doubt within 90 s", failures, after)
		}
	})
}
