package resolve

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// keptNames is a Names that keeps web0, web1 and so on. Its name server has one answer for all of them.
type keptNames struct {
	*Names
	t *testing.T

	mu      sync.Mutex
	listed  map[string]bool
	answer  func(context.Context) ([]string, error)
	lookups []time.Time
}

func keepNames(t *testing.T, count int, answer func(context.Context) ([]string, error)) *keptNames {
	k := &keptNames{Names: NewNames(nil), t: t, listed: map[string]bool{}, answer: answer}
	for i := range count {
		k.listed[fmt.Sprint("web", i)] = false
	}
	k.UseLookup(func(ctx context.Context, _ string) ([]string, error) {
		k.mu.Lock()
		k.lookups = append(k.lookups, time.Now())
		answer := k.answer
		k.mu.Unlock()
		return answer(ctx)
	})
	k.Keep(func() map[string]bool {
		k.mu.Lock()
		defer k.mu.Unlock()
		return maps.Clone(k.listed)
	})
	t.Cleanup(k.Close)
	return k
}

func (k *keptNames) locked(f func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	f()
}

// wantAfter lets simulated time pass, and checks the addresses or the error of the hosts, by default of all.
func (k *keptNames) wantAfter(d time.Duration, want string, hosts ...string) {
	k.t.Helper()
	<-time.After(d)
	if hosts == nil {
		hosts = slices.Collect(maps.Keys(k.listed))
	}
	for _, host := range hosts {
		addrs, err := k.Addresses(k.t.Context(), host)
		got := fmt.Sprint(addrs)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			k.t.Fatalf("after %v, Addresses(%s) = %s, want %s", d, host, got, want)
		}
	}
}

// use needs the address of each name every 5 s for a time, as the probes do, and returns how many lookups that costs.
func (k *keptNames) use(d time.Duration, to Target, hosts ...string) (lookups int) {
	k.locked(func() {
		lookups = -len(k.lookups)
		if hosts == nil {
			hosts = slices.Sorted(maps.Keys(k.listed))
		}
	})
	for range d / (5 * time.Second) {
		for _, host := range hosts {
			k.need(host, to)
		}
		<-time.After(5 * time.Second)
	}
	k.locked(func() { lookups += len(k.lookups) })
	return lookups
}

// known returns how many names have an address.
func (k *keptNames) known() (count int) {
	for host := range k.listed {
		if len(k.Remembered(host)) > 0 {
			count++
		}
	}
	return count
}

func TestKeep_unusedNamesCostNoQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := keepNames(t, 50, resolvesTo("10.0.0.1"))
		k.use(5*time.Second, ToAgent, "web1")
		if got := k.use(24*time.Hour, ToAgent, []string{}...); got != 0 || k.known() != 1 {
			t.Errorf("an idle day costs %d lookups and leaves %d addresses, want 0 and 1", got, k.known())
		}
	})
}

func TestKeep_firstLookupsAreNotPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := keepNames(t, 1000, delayed(20*time.Millisecond, resolvesTo("10.0.0.1")))
		for host := range k.listed {
			k.need(host, ToPort)
		}
		k.need("agent", ToAgent)
		<-time.After(200 * time.Millisecond)
		if got := k.known(); got < 300 || len(k.Remembered("agent")) == 0 {
			t.Errorf("after 0.2 s, %d names have an address and the agent %v, want 300 and one", got, k.Remembered("agent"))
		}
		const piHoleLimit = 1000
		<-time.After(time.Minute)
		if k.known()*queriesPerLookup > piHoleLimit {
			t.Errorf("%d names were looked up in a minute, want at most %d queries", k.known(), piHoleLimit)
		}
		k.use(4*time.Minute, ToPort)
		if k.known() != 1000 {
			t.Errorf("%d names have an address after 5 min, want all", k.known())
		}
	})
}

// The resolver drops what exceeds ten lookups a second.
func TestKeep_backsOffFromAResolverThatDrops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		answered := map[int64]int{}
		dropped := 0
		k := keepNames(t, 300, func(ctx context.Context) ([]string, error) {
			mu.Lock()
			answer := resolvesTo("10.0.0.1")
			answered[time.Now().Unix()]++
			if answered[time.Now().Unix()] > 10 {
				dropped++
				answer = delayed(10*time.Second, serverFailure)
			}
			mu.Unlock()
			return answer(ctx)
		})
		for range 30 {
			k.use(5*time.Second, ToPort)
			for host := range k.listed {
				if _, err := k.result(k.need(host, ToPort), ToPort); err != nil {
					t.Fatalf("%s has the error %v, want it to wait for another lookup", host, err)
				}
			}
		}
		if k.known() != 300 || dropped > lookupsAtOnce {
			t.Errorf("%d names have an address after %d dropped lookups, want 300 after at most %d", k.known(), dropped,
				lookupsAtOnce)
		}
	})
}

func TestKeep_brokenNameDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := keepNames(t, 200, nil)
		k.UseLookup(func(ctx context.Context, host string) ([]string, error) {
			if host == "broken" {
				return serverFailure(ctx)
			}
			return resolvesTo("10.0.0.1")(ctx)
		})
		k.use(5*time.Minute, ToPort, "broken")
		k.use(5*time.Second, ToPort)
		if got := k.known(); got != 200 {
			t.Errorf("%d names have an address after 5 s, want all 200", got)
		}
	})
}

func TestKeep_deadNodesDelayNoMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := keepNames(t, 201, resolvesTo("10.0.0.1"))
		k.locked(func() {
			for i := range 200 {
				k.listed[fmt.Sprint("web", i)] = true
			}
		})
		k.use(3*time.Minute, ToPort)
		k.locked(func() {
			k.listed["web200"] = true
			k.answer = resolvesTo("10.0.0.2")
		})
		k.use(5*time.Second, ToPort)
		k.wantAfter(0, "[10.0.0.2]", "web200")
	})
}

func TestKeep_constantUseCostsFewQueries(t *testing.T) {
	for _, count := range []int{5, 50, 500} {
		synctest.Test(t, func(t *testing.T) {
			k := keepNames(t, count, resolvesTo("10.0.0.1"))
			k.use(2*time.Minute, ToPort)
			k.locked(func() { k.answer = resolvesTo("10.0.0.2") })
			if got := k.use(time.Hour, ToPort); got > 1000 {
				t.Errorf("%d names cost %d lookups in an hour, want at most 1000", count, got)
			}
			k.wantAfter(0, "[10.0.0.2]")
		})
	}
}

func TestKeep_fewNamesAreFollowedWithinAMinute(t *testing.T) {
	for want, answer := range map[string]func(context.Context) ([]string, error){
		"[10.0.0.2]": resolvesTo("10.0.0.2"), "resolve: no such host": notFound, "[10.0.0.1]": delayed(time.Hour, notFound),
	} {
		synctest.Test(t, func(t *testing.T) {
			k := keepNames(t, 7, resolvesTo("10.0.0.1"))
			k.use(10*time.Second, ToPort)
			k.locked(func() { k.answer = answer })
			k.use(40*time.Second, ToPort)
			k.wantAfter(0, want)
		})
	}
}

func TestKeep_newConnectionLooksUpOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := keepNames(t, 200, resolvesTo("10.0.0.1"))
		k.use(5*time.Second, ToAgent, "web1")
		<-time.After(time.Minute)
		if got := k.use(10*time.Minute, ToAgent, "web1"); got != 1 {
			t.Errorf("an agent that stays away for 10 min costs %d lookups, want 1", got)
		}
	})
}

func TestKeep_addressThatStopsAnsweringIsLookedUpOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := keepNames(t, 200, resolvesTo("10.0.0.1"))
		connect := func(serverAt string) error {
			ctx, cancel := context.WithTimeout(t.Context(), 700*time.Millisecond)
			defer cancel()
			dial := func(ctx context.Context, _, addr string) (net.Conn, error) {
				if addr == serverAt {
					return nil, nil
				}
				<-ctx.Done()
				return nil, ctx.Err()
			}
			_, err := k.Connect(ctx, dial, "web1", 22, ToAgent)
			return err
		}
		testaid.NoError(t, connect("10.0.0.1:22"))
		<-time.After(time.Second)
		k.locked(func() { k.answer = resolvesTo("10.0.0.2") })
		if err := connect("10.0.0.2:22"); err != nil {
			t.Errorf("a server that has moved just after a connection is not followed: %v", err)
		}
		for range 100 {
			<-time.After(time.Second)
			connect("")
		}
		k.locked(func() {
			if got := len(k.lookups); got != 3 {
				t.Errorf("the first connection, a move and a death cost %d lookups, want 3", got)
			}
		})
	})
}

func TestKeep_urgentNamesAreFollowedAndStarveNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := keepNames(t, 300, resolvesTo("10.0.0.1"))
		k.use(time.Minute, ToPort)
		k.locked(func() { k.listed["web77"] = true })
		k.use(10*time.Second, ToPort)
		k.locked(func() { k.answer = resolvesTo("10.0.0.2") })
		k.use(5*time.Second, ToPort)
		k.wantAfter(0, "[10.0.0.2]", "web77")
		k.locked(func() {
			for i := range 250 {
				k.listed[fmt.Sprint("web", i)] = true
			}
		})
		const fiveQueriesASecond = 25 * 60 * 5 / queriesPerLookup
		if got := k.use(25*time.Minute, ToPort); got > fiveQueriesASecond {
			t.Errorf("250 silent nodes cost %d lookups in 25 min, want at most %d", got, fiveQueriesASecond)
		}
		k.wantAfter(0, "[10.0.0.2]")
	})
}

func TestKeep_nodeWithoutAddressIsNotTried(t *testing.T) {
	for _, answer := range []func(context.Context) ([]string, error){serverFailure, delayed(5*time.Second, serverFailure)} {
		synctest.Test(t, func(t *testing.T) {
			k := keepNames(t, 1, answer)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if _, err := k.Addresses(ctx, "web0"); awa.CauseOf(err) != awa.CauseCantPing {
				t.Errorf("Addresses without a name server: %v, want awa.ErrCantPing", err)
			}
			k.locked(func() { k.answer = resolvesTo("10.0.0.1") })
			k.use(15*time.Second, ToPort)
			k.wantAfter(0, "[10.0.0.1]")
		})
	}
}

// A resolver at its limit can drop the query for A and answer the one for AAAA.
func TestNames_halfAnAnswerLosesNoAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &fakeNetwork{lookup: resolvesTo("2001:db8::1"), strict: serverFailure}
		names := w.names(t)
		names.Remember("web1", "10.0.0.1")
		if got, err := names.Addresses(t.Context(), "web1"); !slices.Contains(got, "10.0.0.1") {
			t.Errorf("Addresses = %v, %v, want 10.0.0.1", got, err)
		}
	})
}

func TestNames_Dial_usesAllRememberedAddresses(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	defer ln.Close()
	names := (&fakeNetwork{lookup: serverFailure}).names(t)
	names.Remember("push.test", "127.0.0.2")
	names.Remember("push.test", "127.0.0.1")
	names.Keep(func() map[string]bool { return nil })
	conn, err := names.Dial(t.Context(), "tcp", fmt.Sprint("push.test:", ln.Addr().(*net.TCPAddr).Port))
	testaid.NoError(t, err)
	conn.Close()
}

func TestKeep_renewalLooksUpAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := keepNames(t, 200, resolvesTo("10.0.0.1"))
		k.wantAfter(0, "[10.0.0.1]", "web1")
		k.locked(func() {
			k.answer = func(context.Context) ([]string, error) {
				<-time.After(time.Second)
				return []string{"10.0.0.2"}, nil
			}
		})
		k.wantAfter(time.Minute, "[10.0.0.1]", "web1")
		renewal := Renewal{Before: time.Now(), Wait: 2 * time.Second}
		addrs, last, _ := k.Renew(t.Context(), "web1", renewal)
		if fmt.Sprint(addrs) != "[10.0.0.2]" || !last.Began.Equal(renewal.Before) || last.HasFailed {
			t.Errorf("got %v and %+v, want the address of a new lookup", addrs, last)
		}
	})
}
