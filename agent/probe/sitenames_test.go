package probe_test

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/pkg/awa"
)

func failsOrWarns(r probe.Result) bool { return fails(r) || lookupFails(r) }

func TestSiteNames_movedWebsiteIsLookedUpAgain(t *testing.T) {
	withWebsites(t, 100, 100, func(in *internet) {
		in.changeAfter(20*time.Second, func() { // its request comes 10 s later, and the lookup of that turn 42 s later
			in.behavior["192.0.2.99"] = 404
			in.address["site99.test"] = "192.0.2.199"
		})
		if failures, _ := in.watch(3 * time.Minute); len(failures) > 0 {
			t.Errorf("got %v, want no failure", failures[0].Err)
		}
	})
}

func TestSiteNames_areLookedUpOnceInATurnWithinTheBudget(t *testing.T) {
	for sites, want := range map[int]int{20: 40, 100: 200, 250: 286} {
		withWebsites(t, sites, sites, func(in *internet) {
			in.change(func() { in.behavior["site0.test"] = 503 }) // it gets more requests
			in.sweepFor(2 * time.Minute)
			in.change(func() { in.lookups = 0 })
			in.sweepFor(2 * time.Minute)
			in.change(func() {
				if in.lookups > want || in.lookups < want-1 {
					t.Errorf("%d websites: got %d lookups in 2 min, want %d", sites, in.lookups, want)
				}
			})
		})
	}
}

func TestSiteNames_deadDomainWarnsWithinAboutTwoMinutes(t *testing.T) {
	for _, c := range []struct {
		sites, dead int
		at, hang    time.Duration
	}{
		{1, 0, 21 * time.Second, 0},
		{2, 0, 21 * time.Second, 0},
		{2, 1, 21 * time.Second, 10 * time.Second},
		{100, 0, 21 * time.Second, 10 * time.Second},
		{100, 50, 0, 0},
		{100, 99, 2 * time.Second, 0},
		{100, 99, 2 * time.Second, 10 * time.Second},
	} {
		withWebsites(t, c.sites, 1, func(in *internet) {
			in.changeAfter(c.at, func() {
				in.address[fmt.Sprintf("site%d.test", c.dead)] = ""
				in.lookupHang = c.hang
			})
			found, after := in.await(5*time.Minute, failsOrWarns)
			if len(found) != 1 || found[0].Err != nil || after-c.at > 130*time.Second+c.hang {
				in.t.Fatalf("%+v: got %d problems after %v, want one warning within about 2 min", c, len(found), after-c.at)
			}
			for range 36 {
				if found, _ := in.await(5*time.Second, lookupFails); len(found) != 1 {
					in.t.Fatalf("%+v: got %d warnings later, want 1", c, len(found))
				}
			}
		})
	}
}

func TestSiteNames_deadDomainFailsAfterTenMinutes(t *testing.T) {
	withWebsites(t, 2, 2, func(in *internet) {
		in.change(func() { in.address["site0.test"] = "" })
		failures, after := in.watch(time.Hour)
		if len(failures) != 1 || after < 10*time.Minute || after > 11*time.Minute {
			in.t.Fatalf("%d fail after %v, want one after 10 min", len(failures), after)
		}
		if err, _ := errors.AsType[*awa.PingError](failures[0].Err); !strings.Contains(err.Error(), "name lookup fails") {
			t.Errorf("got %v, want a failed lookup", err)
		}
	})
}

func TestSiteNames_deadResolverIsOneWarning(t *testing.T) {
	for _, sites := range []int{2, 100} {
		for _, hang := range []time.Duration{0, 10 * time.Second} {
			withWebsites(t, sites, sites, func(in *internet) {
				working := maps.Clone(in.address)
				in.changeAfter(21*time.Second, func() {
					clear(in.address)
					in.lookupHang = hang
				})
				if found, after := in.await(5*time.Minute, failsOrWarns); len(found) != sites || after > 160*time.Second {
					in.t.Fatalf("%d of %d websites warn after %v, want all after about 2 min", len(found), sites, after)
				}
				isNotWarning := func(r probe.Result) bool { return r.Err != nil || !lookupFails(r) }
				if found, after := in.await(15*time.Minute, isNotWarning); len(found) > 0 {
					in.t.Fatalf("%d websites: got %v and %+v after %v, want a warning", sites, found[0].Err, found[0].Web, after)
				}
				in.change(func() { in.address = working })
				if failures, _ := in.watch(2 * time.Minute); len(failures) > 0 {
					in.t.Fatalf("%d websites: got %v after the resolver's return", sites, failures[0].Err)
				}
				if found, _ := in.await(time.Minute, failsOrWarns); len(found) > 0 {
					t.Errorf("%d of %d websites warn 2 min after the resolver's return", len(found), sites)
				}
			})
		}
	}
}

func TestSiteNames_briefFailureDoesNotWarn(t *testing.T) {
	withWebsites(t, 10, 10, func(in *internet) {
		working := maps.Clone(in.address)
		in.change(func() { clear(in.address) })
		in.changeAfter(time.Minute, func() { in.address = working })
		if found, after := in.await(5*time.Minute, failsOrWarns); len(found) > 0 {
			t.Errorf("got %v and %+v after %v, want no problem", found[0].Err, found[0].Web, after)
		}
	})
}

func TestSiteNames_lostLineLeavesNoWarning(t *testing.T) {
	withWebsites(t, 3, 3, func(in *internet) {
		working := maps.Clone(in.address)
		in.change(func() {
			in.behaveAll(isDark)
			clear(in.address)
		})
		in.sweepFor(5*time.Minute + 40*time.Second)
		in.change(func() {
			clear(in.behavior)
			in.address = working
		})
		warns := func(r probe.Result) bool { return r.Err == nil && lookupFails(r) }
		if found, after := in.await(3*time.Minute, warns); len(found) > 0 {
			t.Errorf("%d websites warn %v after the line's return", len(found), after)
		}
	})
}

func TestSiteNames_spareDoesNotUseOldAddresses(t *testing.T) {
	withWebsites(t, 1, 1, func(in *internet) {
		in.call.IsSpare = true
		in.change(func() { clear(in.address) })
		if failures, _ := in.watch(6 * time.Minute); len(failures) != 1 || !errors.Is(failures[0].Err, awa.ErrCantPing) {
			t.Errorf("got %v, want a website that is not tried", failures)
		}
	})
}
