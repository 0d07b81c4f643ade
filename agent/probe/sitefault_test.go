package probe_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// faultTimes returns times at which a fault can begin. The turn begins at 20 s, and takes up to 53 s.
func faultTimes() []time.Duration {
	if testing.Short() {
		return []time.Duration{20500 * time.Millisecond, 46 * time.Second}
	}
	var times []time.Duration
	for at := 500 * time.Millisecond; at < time.Minute; at += 5 * time.Second {
		times = append(times, at)
	}
	return times
}

// With -v, the test logs the times that docs/reference/alarms.md states.
func TestWebsites_thatFailTogetherGoOfflineTogether(t *testing.T) {
	for _, c := range []struct {
		sites, addresses, behavior int
		redirects                  bool
	}{
		{25, 1, hangs, false},
		{25, 1, isDark, false},
		{25, 1, 503, false},
		{25, 1, 503, true},
		{25, 25, isDark, false},
		{250, 1, hangs, false},
		{250, 1, 503, false},
		{250, 50, 503, false},
		{250, 250, 503, false},
		{250, 250, isDark, false},
	} {
		if testing.Short() && c.sites > 25 && c.addresses > 1 {
			continue
		}
		var slowest time.Duration
		most := 0
		for _, at := range faultTimes() {
			withNewWebsites(t, c.sites, c.addresses, func(in *internet) {
				in.change(func() { in.redirects = c.redirects })
				in.sweepFor(3 * time.Minute) // until the first requests no longer delay a turn
				in.changeAfter(at, func() { in.behaveAll(c.behavior) })
				batches, after := in.countBatches(5*time.Minute, fails)
				slowest = max(slowest, after-at)
				most = max(most, batches)
			})
		}
		t.Logf("%+v: %d batches within %v", c, most, slowest)
		if most > 1 || slowest > 90*time.Second {
			t.Errorf("%+v: got %d batches within %v, want one within 90 s", c, most, slowest)
		}
	}
}

func TestWebsites_fewAmongManyAreNotLate(t *testing.T) {
	for _, dead := range [][]int{{0}, {12}, {24}, {23, 24}, {0, 1, 2, 3, 4, 5, 6, 7, 8, 9}} {
		for _, behavior := range []int{503, hangs} {
			withWebsites(t, 25, 1, func(in *internet) {
				last := dead[len(dead)-1]
				at := 20500*time.Millisecond + time.Duration(last)*1050*time.Millisecond // just after its request
				in.changeAfter(at, func() {
					for _, i := range dead {
						in.behavior[fmt.Sprintf("site%d.test", i)] = behavior
					}
				})
				failures, after := in.watch(3 * time.Minute)
				if len(failures) != len(dead) || after-at > 90*time.Second {
					t.Errorf("%v with %d: %d fail after %v, want all within 90 s", dead, behavior, len(failures), after-at)
				}
			})
		}
	}
}

func TestWebsites_failureDoesNotWaitForTheRestOfTheTurn(t *testing.T) {
	for _, addresses := range []int{1, 250} {
		withWebsites(t, 250, addresses, func(in *internet) {
			in.sweepFor(time.Minute)
			in.change(func() { in.behavior["site0.test"] = 503 })
			if failures, after := in.watch(3 * time.Minute); len(failures) != 1 || after > 50*time.Second {
				t.Errorf("%d addresses: %d fail after %v, want one within 30 s of the turn", addresses, len(failures), after)
			}
		})
	}
}

func TestWebsites_failureDoesNotWaitLongForOthers(t *testing.T) {
	withWebsites(t, 12, 12, func(in *internet) {
		// From the turn on, one of the other websites is always in doubt.
		began := time.Now()
		in.change(func() {
			in.answer = func(host string) int {
				switch {
				case host == "site0.test":
					return 503
				case (time.Since(began)/(5*time.Second)+time.Duration(host[4]))%3 != 0:
					return 500
				}
				return 200
			}
		})
		if failures, after := in.watch(5 * time.Minute); len(failures) != 1 || after != 50*time.Second {
			t.Errorf("%d fail after %v, want one in the first sweep 85 s after its last good answer", len(failures), after)
		}
	})
}

func TestWebsites_chanceDoesNotProveAFault(t *testing.T) {
	withWebsites(t, 100, 1, func(in *internet) {
		requests := map[string]int{}
		in.change(func() {
			in.answer = func(host string) int { // the first website has a long run, and the others a short one
				requests[host]++
				if requests[host] == 1 || (host == "site0.test" && requests[host] <= 9) {
					return 500
				}
				return 200
			}
		})
		for range 30 {
			if failures, _ := in.watch(5 * time.Second); len(failures) > 1 {
				in.t.Fatalf("%d websites fail, want at most the first", len(failures))
			}
		}
	})
}

func TestWebsites_faultIsNotProvenAmongUnsteadyOnes(t *testing.T) {
	withWebsites(t, 100, 1, func(in *internet) {
		random := rand.New(rand.NewPCG(1, 1))
		isDead := false
		in.change(func() {
			in.answer = func(host string) int {
				if (isDead && host == "site0.test") || random.IntN(2) == 0 {
					return 500
				}
				return 200
			}
		})
		in.sweepFor(3 * time.Minute)
		in.change(func() { isDead = true })
		for range 48 {
			if failures, _ := in.watch(5 * time.Second); len(failures) > 10 {
				in.t.Fatalf("%d websites fail, want the dead one and few others", len(failures))
			}
		}
	})
}

func TestWebsites_briefFailureIsNotBelieved(t *testing.T) {
	for _, sites := range []int{1, 25} {
		for _, behavior := range []int{502, hangs, isDark} {
			withWebsites(t, sites, 1, func(in *internet) {
				in.changeAfter(20*time.Second, func() { in.behaveAll(behavior) })
				in.changeAfter(30*time.Second, func() { clear(in.behavior) })
				if failures, _ := in.watch(3 * time.Minute); len(failures) > 0 {
					t.Errorf("%d websites with %d for 10 s: got %v, want no failure", sites, behavior, failures[0].Err)
				}
			})
		}
	}
}

func TestWebsites_briefFailureDoesNotJoinAnOutage(t *testing.T) {
	withWebsites(t, 2, 1, func(in *internet) {
		in.change(func() { in.behavior["site0.test"], in.behavior["site1.test"] = 502, 502 })
		in.changeAfter(31*time.Second, func() { delete(in.behavior, "site1.test") })
		if failures, _ := in.watch(2 * time.Minute); len(failures) != 1 {
			t.Errorf("%d websites fail, want 1", len(failures))
		}
	})
}

func TestWebsites_singleFailureDoesNotDisturbNeighbors(t *testing.T) {
	withWebsites(t, 3, 1, func(in *internet) {
		requests := map[string]int{}
		in.change(func() {
			in.answer = func(host string) int {
				requests[host]++
				if host == "site2.test" && requests[host] == 1 {
					return 500
				}
				return 200
			}
		})
		in.sweepFor(time.Minute)
		in.change(func() {
			if requests["site0.test"] != 1 {
				t.Errorf("got the requests %v, want one for site0.test", requests)
			}
		})
	})
}
