package probe_test

import (
	"testing"
	"time"

	"are-we-alive/agent/probe"
)

func TestAddresses_deadOneBesideAGoodOne(t *testing.T) {
	const v4, v6, otherV4 = "192.0.2.1", "2001:db8::1", "192.0.2.2"
	for name, c := range map[string]struct {
		good, dead        string
		behavior          int
		hasWorked, isAway bool
		want              string // the warning's text
	}{
		"IPv4 has always refused":     {good: v6, dead: v4, behavior: refuses, want: "port closed"},
		"IPv6 refuses":                {good: v4, dead: v6, behavior: refuses, hasWorked: true, want: "port closed"},
		"IPv6 falls silent":           {good: v4, dead: v6, behavior: isDark, hasWorked: true, want: "no answer"},
		"IPv4 falls silent":           {good: v4, dead: otherV4, behavior: isDark, hasWorked: true, want: "no answer"},
		"a firewall rejects all IPv6": {good: v4, dead: v6, behavior: refuses},
		"its server reboots":          {good: v4, dead: otherV4, behavior: isDark, hasWorked: true, isAway: true},
	} {
		withNewWebsites(t, 1, 1, func(in *internet) {
			in.change(func() { in.address["site0.test"] = c.dead + " " + c.good })
			if c.hasWorked {
				in.sweepFor(3 * time.Minute)
			}
			in.change(func() {
				in.behavior[c.dead] = c.behavior
				if c.isAway {
					in.away = c.dead
				}
			})
			found, _ := in.await(4*time.Minute, failsOrIsMixed)
			if len(found) == 0 && c.want == "" {
				return
			}
			if len(found) != 1 || found[0].Err != nil {
				in.t.Fatalf("%s: got %+v, want the warning %q", name, found, c.want)
			}
			if bad := found[0].Web.Bad; bad.Error != c.want || bad.Peer != c.dead || bad.MayBePath != (c.behavior == isDark) {
				t.Errorf("%s: got %+v, want %q at %s", name, bad, c.want, c.dead)
			}
		})
	}
}

func TestAddresses_earlierErrorMakesNoTimeoutCertain(t *testing.T) {
	withNewWebsites(t, 1, 1, func(in *internet) {
		in.change(func() { in.address["site0.test"] = "192.0.2.1 192.0.2.2" })
		in.sweepFor(3 * time.Minute)
		in.change(func() { in.behavior["site0.test"] = 502 })
		in.await(time.Minute, func(r probe.Result) bool { return r.Web != nil && r.Web.Bad != nil })
		in.change(func() { delete(in.behavior, "site0.test") })
		in.sweepFor(2 * time.Minute)
		in.change(func() { in.behavior["192.0.2.1"] = isDark })
		if found, _ := in.await(5*time.Minute, isMixed); len(found) != 1 || !found[0].Web.Bad.MayBePath {
			in.t.Errorf("got %+v, want timeouts that may be this agent's path", found)
		}
	})
}

func TestAddresses_agentThatLosesIPv6BlamesNoWebsite(t *testing.T) {
	withNewWebsites(t, 3, 3, func(in *internet) {
		in.change(func() {
			in.address["site2.test"] = "fd00::3" // next door, where IPv6 still works
			in.address["site0.test"] = "2001:db8::1 192.0.2.1"
			in.address["site1.test"] = "2001:db8::2 192.0.2.2"
		})
		in.sweepFor(3 * time.Minute)
		in.change(func() {
			in.behavior["2001:db8::1"] = isDark
			in.behavior["2001:db8::2"] = isDark
		})
		if found, _ := in.await(10*time.Minute, failsOrIsMixed); len(found) > 0 {
			t.Errorf("got %+v, want no problem", found[0].Web.Bad)
		}
	})
}

func TestAddresses_agentThatLosesIPv6NextDoorTooBlamesNoWebsite(t *testing.T) {
	withNewWebsites(t, 2, 2, func(in *internet) {
		in.change(func() {
			in.address["site0.test"] = "2001:db8::1 192.0.2.1"
			in.address["site1.test"] = "fd00::2 10.0.0.2"
		})
		in.sweepFor(3 * time.Minute)
		in.change(func() {
			in.behavior["2001:db8::1"] = isDark
			in.behavior["fd00::2"] = isDark
		})
		if found, _ := in.await(10*time.Minute, failsOrIsMixed); len(found) > 0 {
			t.Errorf("got %+v, want no problem", found[0].Web.Bad)
		}
	})
}

// A watcher without IPv6 can't refute timeouts at any of these addresses, so they count as one.
func TestAddresses_timeoutsOverIPv6AloneAreNotSpread(t *testing.T) {
	for second, want := range map[string]bool{"2001:db8::2": false, "192.0.2.2": true} {
		withNewWebsites(t, 1, 1, func(in *internet) {
			in.change(func() { in.address["site0.test"] = "2001:db8::1 192.0.2.1 " + second })
			in.sweepFor(5 * time.Minute)
			in.change(func() {
				in.behavior["2001:db8::1"] = isDark
				in.behavior[second] = isDark
			})
			if r := in.sweepFor(10 * time.Minute)[0]; !isMixed(r) || r.Web.Bad.IsSpread != want {
				t.Errorf("with %s: got %+v, want a warning whose IsSpread is %t", second, r.Web.Bad, want)
			}
		})
	}
}

// The reboot of a server covers a website that redirects to it.
func TestAddresses_serverIsThatOfTheFailedHop(t *testing.T) {
	withWebsites(t, 1, 1, func(in *internet) {
		in.change(func() {
			in.address["www.test"] = "192.0.2.9"
			in.behavior["192.0.2.9"] = isDark
			in.redirects = true
			in.location = "http://www.test/next"
		})
		if failures, _ := in.watch(2 * time.Minute); len(failures) != 1 || failures[0].Web.Server != "server at [192.0.2.9]" {
			t.Errorf("got %+v, want a failure at the server of www.test", failures)
		}
	})
}
