package api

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
		if i := len(k.lookups) - 6; i >= 0 && time.Since(k.lookups[i]) < time.Second {
			t.Error("12 queries in a second, want at most 10")
		}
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

func TestKeep_followsHundredNamesWithinMinute(t *testing.T) {
	for want, answer := range map[string]func(context.Context) ([]string, error){
		"[10.0.0.2]": resolvesTo("10.0.0.2"), "resolve: no such host": notFound, "[10.0.0.1]": delayed(time.Hour, notFound),
	} {
		for before := 22 * time.Second; before < time.Minute; before += 5 * time.Second {
			synctest.Test(t, func(t *testing.T) {
				k := keepNames(t, 100, resolvesTo("10.0.0.1"))
				<-time.After(before) // nobody has asked for a name yet
				k.locked(func() { k.answer = answer })
				k.wantAfter(55*time.Second, want)
			})
		}
	}
}

func TestKeep_callersCostNoQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := keepNames(t, 50, resolvesTo("10.0.0.1"))
		for range 280 {
			k.wantAfter(time.Second, "[10.0.0.1]")
		}
		k.locked(func() {
			if got := len(k.lookups); got < 450 || got > 500 {
				t.Errorf("50 names cost %d lookups in 5 min, want 450 to 500", got)
			}
		})
	})
}

func TestKeep_urgentNamesGoFirstAndStarveNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := keepNames(t, 500, resolvesTo("10.0.0.1"))
		k.wantAfter(2*time.Minute, "[10.0.0.1]")
		k.locked(func() {
			k.answer = resolvesTo("10.0.0.2")
			k.listed["web77"] = true
		})
		k.wantAfter(2*time.Second, "[10.0.0.2]", "web77")
		k.locked(func() {
			for i := range 400 {
				k.listed[fmt.Sprint("web", i)] = true
			}
		})
		k.wantAfter(3*time.Minute, "[10.0.0.2]")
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
			k.wantAfter(7*time.Second, "[10.0.0.1]")
		})
	}
}

// A resolver at its limit can drop the query for A and answer the one for AAAA.
func TestNames_halfAnAnswerLosesNoAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &fakeNetwork{lookup: resolvesTo("2001:db8::1"), strict: serverFailure}
		names := w.client(t).names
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
	names := (&fakeNetwork{lookup: serverFailure}).client(t).names
	names.Remember("push.test", "127.0.0.2")
	names.Remember("push.test", "127.0.0.1")
	names.Keep(func() map[string]bool { return nil })
	conn, err := names.Dial(t.Context(), "tcp", fmt.Sprint("push.test:", ln.Addr().(*net.TCPAddr).Port))
	testaid.NoError(t, err)
	conn.Close()
}
