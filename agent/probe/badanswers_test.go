package probe_test

import (
	"context"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/pkg/awa"
)

// failEverySecond lets every second request to each website fail.
func (in *internet) failEverySecond(behavior int) {
	requests := map[string]int{}
	in.change(func() {
		in.answer = func(host string) int {
			requests[host]++
			return behavior * (requests[host] % 2)
		}
	})
}

func failsOrIsMixed(r probe.Result) bool { return fails(r) || isMixed(r) }

func TestBadAnswers_betweenGoodOnesWarn(t *testing.T) {
	texts := map[int]string{500: "answers 500", hangs: "no reply within 10 s", breaks: "breaks the connection"}
	for behavior, text := range texts {
		withWebsites(t, 1, 1, func(in *internet) {
			in.failEverySecond(behavior)
			found, _ := in.await(2*time.Minute, failsOrIsMixed)
			if len(found) != 1 || found[0].Err != nil {
				in.t.Fatalf("%s: got %+v, want a warning", text, found)
			}
			if bad := found[0].Web.Bad; bad.Error != text || bad.Percent < 45 || bad.Percent > 60 {
				t.Errorf("got %+v, want %q for about half", bad, text)
			}
		})
	}
}

func TestBadAnswers_ofOneAddressWarn(t *testing.T) {
	for _, broken := range []string{"192.0.2.1", "192.0.2.2"} {
		withNewWebsites(t, 1, 1, func(in *internet) {
			in.change(func() { in.address["site0.test"] = "192.0.2.1 192.0.2.2" })
			in.watch(2 * time.Minute)
			in.change(func() { in.behavior[broken] = 500 })
			found, _ := in.await(4*time.Minute, failsOrIsMixed)
			if len(found) != 1 || found[0].Err != nil || found[0].Web.Bad.Peer != broken {
				t.Errorf("got %+v, want a warning about %s", found, broken)
			}
		})
	}
}

func TestBadAnswers_ofThePreferredIPVersionAreAnOutage(t *testing.T) {
	for broken, isOutage := range map[string]bool{"2001:db8::1": true, "192.0.2.1": false} {
		withNewWebsites(t, 1, 1, func(in *internet) {
			in.change(func() { in.address["site0.test"] = "2001:db8::1 192.0.2.1" })
			in.watch(2 * time.Minute)
			in.change(func() { in.behavior[broken] = 500 })
			if found, _ := in.await(4*time.Minute, failsOrIsMixed); len(found) != 1 || fails(found[0]) != isOutage {
				t.Errorf("%s is broken: got %+v, want an outage: %v, and otherwise a warning", broken, found, isOutage)
			}
		})
	}
}

func TestBadAnswers_darkAddressBesideAGoodOneIsNoProblem(t *testing.T) {
	withNewWebsites(t, 1, 1, func(in *internet) {
		in.change(func() {
			in.address["site0.test"] = "192.0.2.1 2001:db8::1"
			in.behavior["2001:db8::1"] = isDark
		})
		if found, _ := in.await(10*time.Minute, failsOrIsMixed); len(found) > 0 {
			t.Errorf("got %+v, want no problem", found)
		}
	})
}

func TestBadAnswers_duringAMaintenanceAreForgotten(t *testing.T) {
	withWebsites(t, 1, 1, func(in *internet) {
		in.nodes[0].Maintenance = time.Now().Add(6 * time.Minute).Format(time.RFC3339)
		in.failEverySecond(500)
		in.sweepFor(5 * time.Minute)
		in.change(func() { in.answer = nil })
		in.sweepFor(time.Minute)
		if found, _ := in.await(5*time.Minute, failsOrIsMixed); len(found) > 0 {
			t.Errorf("got %+v, want no problem", found[0].Web.Bad)
		}
	})
}

func TestBadAnswers_warningEndsAfterTenGoodMinutes(t *testing.T) {
	withWebsites(t, 1, 1, func(in *internet) {
		in.failEverySecond(500)
		in.await(5*time.Minute, isMixed)
		hasEnded := func(r probe.Result) bool { return r.Err != nil || !isMixed(r) }
		if found, after := in.await(time.Hour, hasEnded); len(found) > 0 {
			in.t.Fatalf("the warning has ended after %v of bad answers", after)
		}
		in.change(func() { in.answer = nil })
		found, after := in.await(time.Hour, hasEnded)
		if after < 9*time.Minute+30*time.Second || after > 10*time.Minute+5*time.Second || found[0].Web.Bad != nil {
			t.Errorf("the warning has ended after %v, want 10 min", after)
		}
		in.sweepFor(time.Minute)
		if got := len(in.requestsIn(3 * time.Minute)); got != 3 {
			t.Errorf("got %d requests in 3 min, want 3", got)
		}
	})
}

func TestBadAnswers_outageAfterAWarningIsBelievedInTime(t *testing.T) {
	for _, sites := range []int{1, 25} {
		for _, behavior := range []int{500, hangs, isDark} {
			withWebsites(t, sites, 1, func(in *internet) {
				in.failEverySecond(500)
				if found, _ := in.await(5*time.Minute, isMixed); len(found) == 0 {
					in.t.Fatal("got no warning")
				}
				in.sweepFor(time.Minute)
				in.change(func() {
					in.answer = nil
					in.behaveAll(behavior)
				})
				if batches, after := in.countBatches(5*time.Minute, fails); batches > 2 || after > 110*time.Second {
					t.Errorf("%d websites with %d: got %d batches within %v", sites, behavior, batches, after)
				}
			})
		}
	}
}

func TestBadAnswers_longRunAfterShortOnesIsNotAnOutage(t *testing.T) {
	withWebsites(t, 1, 1, func(in *internet) {
		in.change(func() { in.behaveAll(502) })
		in.changeAfter(25*time.Second, func() { clear(in.behavior) })
		in.changeAfter(40*time.Second, func() { in.behaveAll(502) })
		in.changeAfter(80*time.Second, func() { clear(in.behavior) })
		if found, after := in.await(5*time.Minute, failsOrIsMixed); len(found) > 0 {
			t.Errorf("got %v and %+v after %v, want no problem", found[0].Err, found[0].Web.Bad, after)
		}
	})
}

func TestBadAnswers_outageWithABumpyEndDoesNotWarn(t *testing.T) {
	withWebsites(t, 1, 1, func(in *internet) {
		in.change(func() { in.behaveAll(503) })
		in.sweepFor(5 * time.Minute)
		in.failEverySecond(503)
		in.changeAfter(time.Minute, func() { in.answer = func(string) int { return 200 } })
		if found, _ := in.await(5*time.Minute, isMixed); len(found) > 0 {
			t.Errorf("got %+v, want no warning", found[0].Web.Bad)
		}
	})
}

func TestBadAnswers_whichFailuresAreAboutTheWebsite(t *testing.T) {
	for _, c := range []struct {
		behavior        int
		hasWorked, want bool
	}{
		{502, false, true}, {404, false, true}, {403, false, false}, {401, false, false}, {403, true, true},
		{hangs, true, false}, {breaks, true, false}, {isDark, true, false},
	} {
		withNewWebsites(t, 1, 1, func(in *internet) {
			if c.hasWorked {
				in.sweep()
			}
			in.change(func() { in.behaveAll(c.behavior) })
			if web := in.sweepFor(12 * time.Minute)[0].Web; web.IsBadAnswer != c.want || (web.Bad != nil) != c.want {
				t.Errorf("%+v: got %+v", c, web)
			}
		})
	}
}

func TestBadAnswers_ofOneBackendWarnTogether(t *testing.T) {
	withWebsites(t, 25, 1, func(in *internet) {
		in.failEverySecond(500)
		if batches, after := in.countBatches(10*time.Minute, isMixed); batches > 2 || after > 3*time.Minute {
			t.Errorf("got %d batches within %v, want at most 2 within 3 min", batches, after)
		}
	})
}

func TestBadAnswers_ofANeighborAreNotShared(t *testing.T) {
	withWebsites(t, 8, 1, func(in *internet) {
		requests := map[string]int{}
		in.change(func() {
			in.answer = func(host string) int {
				requests[host]++
				if (host == "site0.test" && requests[host]%2 == 1) || (host == "site1.test" && requests[host] == 2) {
					return 500
				}
				return 200
			}
		})
		if results := in.sweepFor(5 * time.Minute); !isMixed(results[0]) || isMixed(results[1]) {
			t.Errorf("got %+v and %+v, want only the first to warn", results[0].Web.Bad, results[1].Web.Bad)
		}
	})
}

// Reports take the time of the failures from the warning, and the websites at one address can be those of several customers.
func TestBadAnswers_sharedWarningBeginsWithTheOwnFirstOne(t *testing.T) {
	withWebsites(t, 8, 1, func(in *internet) {
		joinAt := time.Now().Add(3 * time.Minute)
		requests := map[string]int{}
		in.change(func() {
			in.answer = func(host string) int {
				if host == "site0.test" || time.Now().After(joinAt) {
					requests[host]++
				}
				return 500 * (requests[host] % 2)
			}
		})
		results := in.sweepFor(5 * time.Minute)
		if bad := results[1].Web.Bad; !isMixed(results[1]) || bad.First < joinAt.Unix() {
			t.Errorf("got %+v, want a warning whose first bad answer is not before %d", bad, joinAt.Unix())
		}
	})
}

// chance is a website whose requests fail at random. Times count from the start of its trouble.
type chance struct {
	behavior int
	share    func(at time.Duration, watcher int) float64
	within   time.Duration
}

// isTold reports whether three watchers warn of the website in time, or find it offline. It has the rules of package watch:
// a new failure is disputed, and a good answer within another watcher's confirmed run of bad ones is a warning.
func (c chance) isTold(t *testing.T, seed uint64) (isTold bool) {
	const notifierTakes = 10 * time.Second
	synctest.Test(t, func(t *testing.T) {
		began := time.Now().Add(time.Minute + time.Duration(rand.New(rand.NewPCG(seed, 0)).Int64N(int64(time.Minute))))
		var probers [probe.Watchers]probe.Prober
		for i := range probers {
			random := rand.New(rand.NewPCG(seed, uint64(i+1)))
			dial := func(context.Context, string, string) (net.Conn, error) {
				behavior := 200
				if at := time.Since(began); at >= 0 && random.Float64() < c.share(at, i) {
					behavior = c.behavior
				}
				return serve("", func(*http.Request) int { return behavior }), nil
			}
			probers[i] = probe.NewTable(t.Context(), probe.Config{Dial: dial})[awa.KindHTTP]
		}
		node := websiteNode(1, "192.0.2.1")
		var last [probe.Watchers]probe.Result
		answers := make(chan probe.Result)
		for sweeps := time.Tick(5 * time.Second); !isTold && time.Since(began) <= c.within-notifierTakes; <-sweeps {
			before := last
			for i, prober := range probers {
				others := slices.Delete(slices.Clone(before[:]), i, i+1)
				call := probe.Call{Node: node, Place: i, Places: len(probers), IsDisputed: slices.ContainsFunc(others, isNewFailure)}
				prober(t.Context(), call, func(r probe.Result) { answers <- r })
				last[i] = <-answers
			}
			isOffline := !slices.ContainsFunc(last[:], func(r probe.Result) bool { return r.Err == nil })
			isTold = isOffline || slices.ContainsFunc(last[:], func(r probe.Result) bool {
				return isMixed(r) || slices.ContainsFunc(last[:], func(other probe.Result) bool { return encloses(r, other) })
			})
		}
	})
	return isTold
}

func isNewFailure(r probe.Result) bool {
	return r.Web != nil && r.Web.FailingMS > 0 && r.Web.FailingMS < 30_000
}

// encloses reports whether a good result lies within a confirmed run of bad answers.
func encloses(bad, good probe.Result) bool {
	failingFor := time.Duration(bad.Web.FailingMS) * time.Millisecond
	isWithin := good.Age < failingFor-time.Second && good.Age > bad.Age+time.Second
	return bad.Web.Confirmed && bad.Web.IsBadAnswer && good.Err == nil && isWithin
}

// With -v, the test logs the shares that docs/dev/benchmarks.md states.
func TestBadAnswers_shareOfRunsThatAreTold(t *testing.T) {
	always := func(share float64) func(time.Duration, int) float64 {
		return func(time.Duration, int) float64 { return share }
	}
	// deployments begin every 20 min and 20 s, so that they meet different parts of a turn.
	deployments := func(lasts time.Duration, share float64) func(time.Duration, int) float64 {
		return func(at time.Duration, _ int) float64 {
			if at%(20*time.Minute+20*time.Second) < lasts {
				return share
			}
			return 0
		}
	}
	onlyFirstWatcher := func(_ time.Duration, watcher int) float64 { return float64(1 - min(watcher, 1)) }
	for name, c := range map[string]struct {
		chance
		runs        int
		least, most int // percent
	}{
		"half fail":                    {chance{500, always(0.5), 3 * time.Minute}, 400, 95, 100},
		"a third fail":                 {chance{500, always(1.0 / 3), 10 * time.Minute}, 200, 99, 100},
		"half hang":                    {chance{hangs, always(0.5), 5 * time.Minute}, 200, 95, 100},
		"one watcher always fails":     {chance{502, onlyFirstWatcher, 100 * time.Second}, 100, 100, 100},
		"one in 200 fails":             {chance{500, always(0.005), 24 * time.Hour}, 20, 0, 0},
		"deployments of 10 s":          {chance{502, deployments(10*time.Second, 1), time.Hour}, 100, 0, 0},
		"rolling deployments, a third": {chance{502, deployments(time.Minute, 1.0/3), time.Hour}, 100, 0, 0},
		"rolling deployments, half":    {chance{502, deployments(time.Minute, 0.5), time.Hour}, 100, 0, 5},
	} {
		if testing.Short() {
			c.runs /= 10
		}
		told := 0
		for seed := range c.runs {
			if c.isTold(t, uint64(seed)) {
				told++
			}
		}
		t.Logf("%s: told within %v in %d of %d runs", name, c.within, told, c.runs)
		if 100*told < c.least*c.runs || 100*told > c.most*c.runs {
			t.Errorf("%s: told in %d of %d runs, want %d %% to %d %%", name, told, c.runs, c.least, c.most)
		}
	}
}
