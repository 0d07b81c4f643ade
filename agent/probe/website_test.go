package probe_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/resolve"
)

// The behaviors of a web server, besides a status.
const (
	hangs  = -1
	isDark = -2
)

// internet has the websites site0.test, site1.test and so on, and asks their prober every 5 s as the sweeps do.
type internet struct {
	t      *testing.T
	prober probe.Prober
	nodes  []awa.Node

	mu       sync.Mutex
	address  map[string]string // by name; a name server's failure if it is ""
	cached   map[string]string
	behavior map[string]int // by address or name; 200 if there is none
	requests map[string][]time.Time
}

// withWebsites runs a test with working websites at a number of addresses, at the start of a minute.
func withWebsites(t *testing.T, sites, addresses int, test func(in *internet)) {
	synctest.Test(t, func(t *testing.T) {
		in := &internet{t: t, address: map[string]string{}, cached: map[string]string{}, behavior: map[string]int{},
			requests: map[string][]time.Time{}}
		for i := range sites {
			host := fmt.Sprintf("site%d.test", i)
			in.address[host] = fmt.Sprint("192.0.2.", i%addresses)
			node := awa.Node{ID: uint64(i + 1), Host: host}.WithTCP([]awa.Port{80})
			in.nodes = append(in.nodes, node.WithWebsite(&awa.Website{URL: "http://" + host}))
		}
		in.prober = probe.NewTable(t.Context(), probe.Config{Lookup: in.lookup, Dial: in.dial})[awa.KindHTTP]
		in.watch(2 * time.Minute)
		in.change(func() { clear(in.requests) })
		test(in)
	})
}

func (in *internet) change(f func()) {
	in.mu.Lock()
	defer in.mu.Unlock()
	f()
}

// lookup is a cache that renews an address only if it is asked to.
func (in *internet) lookup(_ context.Context, host string, r *resolve.Renewal) ([]string, error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.address[host] != "" && (in.cached[host] == "" || r.Wait > 0) {
		in.cached[host] = in.address[host]
	}
	r.LookedUp = time.Now()
	r.HasFailed = in.address[host] == ""
	r.UsedNameServer = true
	return []string{in.cached[host]}, nil
}

func (in *internet) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	ip, _, _ := net.SplitHostPort(addr)
	var behavior int
	in.change(func() {
		behavior = in.behavior[ip]
		in.requests[ip] = append(in.requests[ip], time.Now())
	})
	if behavior == isDark {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	client, server := net.Pipe()
	go func() {
		request, err := http.ReadRequest(bufio.NewReader(server))
		if err != nil {
			return
		}
		in.change(func() { behavior += in.behavior[request.Host] })
		if behavior != hangs {
			fmt.Fprintf(server, "HTTP/1.1 %d X\r\n\r\n", max(behavior, http.StatusOK))
		}
	}()
	return client, nil
}

// sweep returns the result of each website, and takes 5 s.
func (in *internet) sweep() []probe.Result {
	ctx, cancel := context.WithTimeout(in.t.Context(), 3*time.Second)
	defer cancel()
	next := time.After(5 * time.Second)
	results := make([]probe.Result, len(in.nodes))
	var pending sync.WaitGroup
	for i, n := range in.nodes {
		pending.Add(1)
		in.prober(ctx, probe.Call{Node: n}, func(r probe.Result) {
			results[i] = r
			pending.Done()
		})
	}
	pending.Wait()
	<-next
	return results
}

// watch sweeps for a time, or until a website has failed. It returns the last failures, and when their sweep began.
func (in *internet) watch(d time.Duration) (failures []probe.Result, after time.Duration) {
	for ; after < d; after += 5 * time.Second {
		failures = slices.DeleteFunc(in.sweep(), func(r probe.Result) bool { return r.Err == nil || r.Err == probe.ErrNotYet })
		if len(failures) > 0 {
			break
		}
	}
	return failures, after
}

func TestWebsites_areRequestedOnceAMinuteAndFiveASecond(t *testing.T) {
	withWebsites(t, 250, 1, func(in *internet) {
		in.watch(3 * time.Minute)
		in.change(func() {
			times := in.requests["192.0.2.0"]
			if len(times) != 3*250 {
				t.Errorf("got %d requests in 3 min, want 750", len(times))
			}
			for i := range len(times) - 5 {
				if times[i+5].Sub(times[i]) <= time.Second {
					t.Fatalf("six requests began within a second, at %v", times[i])
				}
			}
		})
	})
}

func TestWebsites_thatFailTogetherGoOfflineInOneSweep(t *testing.T) {
	for name, fault := range map[string]struct{ addresses, behavior int }{
		"a hung server": {1, hangs}, "a dark server": {1, isDark}, "503": {1, 503}, "the line": {25, isDark},
	} {
		// The turn begins at 20 s, and takes up to 5 s.
		for _, at := range []time.Duration{0, 20100 * time.Millisecond, 22 * time.Second, 25 * time.Second, 26 * time.Second} {
			withWebsites(t, 25, fault.addresses, func(in *internet) {
				time.AfterFunc(at, func() {
					in.change(func() {
						for _, addr := range in.address {
							in.behavior[addr] = fault.behavior
						}
					})
				})
				failures, after := in.watch(3 * time.Minute)
				if len(failures) != 25 || !failures[0].Web.Confirmed || after-at > 90*time.Second {
					t.Errorf("%s at %v: %d fail after %v, want 25 confirmed within 90 s", name, at, len(failures), after-at)
				}
			})
		}
	}
}

func TestWebsites_briefFailureIsNotBelieved(t *testing.T) {
	for _, behavior := range []int{502, hangs, isDark} {
		withWebsites(t, 1, 1, func(in *internet) {
			in.watch(20 * time.Second)
			in.change(func() { in.behavior["192.0.2.0"] = behavior })
			time.AfterFunc(10*time.Second, func() { in.change(func() { clear(in.behavior) }) })
			if failures, _ := in.watch(2 * time.Minute); len(failures) > 0 {
				t.Errorf("behavior %d for 10 s: got %v, want no failure", behavior, failures[0].Err)
			}
		})
	}
}

func TestWebsites_failingOneIsRequestedEvery15Seconds(t *testing.T) {
	withWebsites(t, 1, 1, func(in *internet) {
		in.change(func() { in.behavior["site0.test"] = 503 })
		in.watch(time.Minute)
		in.change(func() { clear(in.requests) })
		for range 12 {
			in.sweep()
		}
		in.change(func() {
			if got := len(in.requests["192.0.2.0"]); got != 4 {
				t.Errorf("got %d requests in a minute, want 4", got)
			}
		})
	})
}

func TestWebsites_movedOneIsLookedUpAgain(t *testing.T) {
	withWebsites(t, 1, 1, func(in *internet) {
		in.change(func() {
			in.behavior["192.0.2.0"] = isDark
			in.address["site0.test"] = "192.0.2.99"
		})
		if failures, _ := in.watch(3 * time.Minute); len(failures) > 0 {
			t.Errorf("got %v, want no failure", failures[0].Err)
		}
	})
}

func TestWebsites_resultEndsWhenNobodyAsks(t *testing.T) {
	withWebsites(t, 1, 1, func(in *internet) {
		<-time.After(10 * time.Minute)
		in.change(func() {
			in.behavior["site0.test"] = 503
			if got := len(in.requests["192.0.2.0"]); got > 1 {
				t.Errorf("got %d requests for nobody, want at most 1", got)
			}
		})
		if r := in.sweep()[0]; r.Err == nil || r.Web.Confirmed {
			t.Errorf("got %+v, want a new failure that is not confirmed", r)
		}
	})
}

func TestWebsites_deadDomainFailsAfterTenMinutes(t *testing.T) {
	withWebsites(t, 2, 2, func(in *internet) {
		in.change(func() { in.address["site0.test"] = "" })
		failures, after := in.watch(time.Hour)
		if len(failures) != 1 || after < 10*time.Minute || after > 11*time.Minute {
			t.Fatalf("%d fail after %v, want one after 10 min", len(failures), after)
		}
		if err, _ := errors.AsType[*awa.PingError](failures[0].Err); !strings.Contains(err.Error(), "name lookup fails") {
			t.Errorf("got %v, want a failed lookup", err)
		}
	})
}

func TestWebsites_deadNameServerOnlyWarns(t *testing.T) {
	withWebsites(t, 2, 2, func(in *internet) {
		for _, step := range []struct {
			site0, site1 string
			lasts        time.Duration
			wantWarning  bool
		}{
			{"", "", 10 * time.Minute, false},
			{"", "", time.Minute, true},
			{"", "", time.Hour, true},
			{"192.0.2.0", "192.0.2.1", time.Minute, false},
		} {
			in.change(func() { in.address = map[string]string{"site0.test": step.site0, "site1.test": step.site1} })
			failures, _ := in.watch(step.lasts - 5*time.Second)
			for _, r := range in.sweep() {
				if len(failures) > 0 || r.Err != nil || r.Web.LookupFails != step.wantWarning {
					t.Fatalf("%+v: got %v, %v and %+v", step, failures, r.Err, r.Web)
				}
			}
		}
	})
}

func TestWebsites_nameThatTurnsToLoopbackFails(t *testing.T) {
	withWebsites(t, 1, 1, func(in *internet) {
		in.change(func() { in.cached["site0.test"], in.address["site0.test"] = "127.0.0.1", "127.0.0.1" })
		if failures, _ := in.watch(2 * time.Minute); len(failures) != 1 || !failures[0].Web.Confirmed {
			t.Errorf("got %v, want a confirmed failure", failures)
		}
		<-time.After(10 * time.Minute) // it forgets that the website has worked
		if r := in.sweep()[0]; !errors.Is(r.Err, awa.ErrCantPing) {
			t.Errorf("got %v for a name that has always led to loopback, want it not tried", r.Err)
		}
	})
}
