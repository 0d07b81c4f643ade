package resolve

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
)

// fakeNetwork simulates name servers and hosts, and records lookups and dials.
type fakeNetwork struct {
	lookup  func(ctx context.Context) ([]string, error)
	strict  func(ctx context.Context) ([]string, error) // nil if it agrees with lookup
	silent  []string                                    // addresses that never answer
	refuses []string                                    // addresses that refuse connections

	mu       sync.Mutex
	lookedUp int
	dialed   []string
}

// names returns a cache that uses the fake network.
func (w *fakeNetwork) names(t *testing.T) *Names {
	n := NewNames(nil)
	n.lookup = func(ctx context.Context, r Resolver, _ string) ([]string, error) {
		if !r.IsStrict {
			w.mu.Lock()
			w.lookedUp++
			w.mu.Unlock()
		} else if w.strict != nil {
			return w.strict(ctx)
		}
		return w.lookup(ctx)
	}
	t.Cleanup(n.Close)
	return n
}

func (w *fakeNetwork) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(addr)
	w.mu.Lock()
	w.dialed = append(w.dialed, host)
	w.mu.Unlock()
	switch {
	case slices.Contains(w.silent, host):
		<-ctx.Done()
		return nil, ctx.Err()
	case slices.Contains(w.refuses, host):
		return nil, errors.New("connection refused")
	}
	return &net.TCPConn{}, nil
}

// resolvesTo returns a lookup that finds addrs immediately.
func resolvesTo(addrs ...string) func(context.Context) ([]string, error) {
	return func(context.Context) ([]string, error) { return addrs, nil }
}

// delayed returns a lookup that waits for d and then calls then.
func delayed(d time.Duration, then func(context.Context) ([]string, error)) func(context.Context) ([]string, error) {
	return func(ctx context.Context) ([]string, error) {
		select {
		case <-time.After(d):
			return then(ctx)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func notFound(context.Context) ([]string, error) {
	return nil, &net.DNSError{Err: "no such host", Name: "web1", IsNotFound: true}
}

// open connects to web1 with a timeout of one second. It returns the addresses that were dialed, and the time taken.
func (w *fakeNetwork) open(t *testing.T, n *Names) (dialed []string, took time.Duration, err error) {
	t.Helper()
	w.mu.Lock()
	w.dialed = nil
	w.mu.Unlock()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	began := time.Now()
	_, err = n.Connect(ctx, w.dial, "web1", 1, ToAgent)
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.dialed), time.Since(began), err
}

const ms = time.Millisecond

func TestConnect_names(t *testing.T) {
	const a, b, c, d = "10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4"
	never := delayed(time.Hour, notFound)
	for name, test := range map[string]struct {
		first string // the address that answered before
		then  *fakeNetwork
		dials []string
		takes time.Duration
		err   string
	}{
		"its address answers": {then: &fakeNetwork{lookup: resolvesTo(a)}, dials: []string{a}},
		"the first address is silent": {then: &fakeNetwork{lookup: resolvesTo(a, b), silent: []string{a}}, dials: []string{a, b},
			takes: AttemptDelay},
		"the first address refuses": {then: &fakeNetwork{lookup: resolvesTo(a, b), refuses: []string{a}}, dials: []string{a, b}},
		"three are silent": {then: &fakeNetwork{lookup: resolvesTo(a, b, c, d), silent: []string{a, b, c}},
			dials: []string{a, b, c, d}, takes: 3 * AttemptDelay},
		"all are silent": {then: &fakeNetwork{lookup: resolvesTo(a, b), silent: []string{a, b}},
			dials: []string{a, b}, takes: time.Second, err: "connect: no answer in time"},
		"all refuse": {then: &fakeNetwork{lookup: resolvesTo(a, b), refuses: []string{a, b}},
			dials: []string{a, b}, err: "connect: connection refused"},
		"it has no address": {then: &fakeNetwork{lookup: notFound}, err: "resolve: no such host"},
		"the first lookup hangs": {then: &fakeNetwork{lookup: never},
			takes: time.Second, err: "resolve: no answer in time"},
		"the server is slow": {then: &fakeNetwork{lookup: delayed(300*ms, resolvesTo(a))},
			dials: []string{a}, takes: 300 * ms},
		"it has moved":                   {first: a, then: &fakeNetwork{lookup: resolvesTo(b)}, dials: []string{b}},
		"the last good address is first": {first: b, then: &fakeNetwork{lookup: resolvesTo(a, b, c)}, dials: []string{b}},
		"the server is silent":           {first: a, then: &fakeNetwork{lookup: never}, dials: []string{a}, takes: lookupWait},
		"the name has left the DNS":      {first: a, then: &fakeNetwork{lookup: notFound}, dials: []string{a}},
		"it has moved, and the server is slow": {first: a, then: &fakeNetwork{lookup: delayed(300*ms, resolvesTo(b)),
			silent: []string{a}},
			dials: []string{a, b}, takes: lookupWait + AttemptDelay},
		"it is dead, and the server is silent": {first: a, then: &fakeNetwork{lookup: never, refuses: []string{a}},
			dials: []string{a}, takes: time.Second, err: "connect: connection refused"},
		"it is dead, and unknown": {first: a, then: &fakeNetwork{lookup: notFound, refuses: []string{a}}, dials: []string{a},
			err: "connect: connection refused"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := test.then
				n := w.names(t)
				if test.first != "" {
					n.Remember("web1", test.first)
				}
				dialed, took, err := w.open(t, n)
				unexpectedErr := test.err == "" && err != nil
				missingErr := test.err != "" && (err == nil || err.Error() != test.err)
				if unexpectedErr || missingErr {
					t.Errorf("the error is %v", err)
				}
				if err != nil && !errors.As(err, new(*awa.PingError)) {
					t.Errorf("the error is a %T", err)
				}
				if !slices.Equal(dialed, test.dials) || took != test.takes {
					t.Errorf("dialed were %v, within %v", dialed, took)
				}
				if good := n.Answered("web1"); err == nil && good != dialed[len(dialed)-1] {
					t.Errorf("it remembers %q", good)
				}
			})
		})
	}
}

// A lookup continues after its caller times out, and a later connection uses the result. Only one lookup of a name runs
// at a time.
func TestConnect_lookupGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &fakeNetwork{lookup: delayed(5*time.Second, resolvesTo("10.0.0.1"))}
		n := w.names(t)
		for range 3 {
			if _, took, err := w.open(t, n); err == nil || took != time.Second {
				t.Errorf("within %v: %v", took, err)
			}
		}
		_, done, _ := n.begin("web1") // joins the running lookup
		<-done
		if w.lookedUp != 1 {
			t.Errorf("there were %d lookups", w.lookedUp)
		}
		if dialed, took, err := w.open(t, n); err != nil || took != lookupWait || len(dialed) != 1 {
			t.Errorf("dialed were %v, within %v: %v", dialed, took, err)
		}
		if _, took, err := w.open(t, n); err != nil || took != 0 { // the same lookup is still under way
			t.Errorf("within %v: %v", took, err)
		}
	})
}

// A DNS outage is logged once when it starts and once when it ends, however many names it affects.
func TestNames_log(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		n := NewNames(slog.New(slog.NewTextHandler(&log, nil)))
		defer n.Close()
		silent := &net.DNSError{Err: "i/o timeout", Server: "10.0.0.53:53", IsTimeout: true}
		answers := error(nil)
		n.UseLookup(func(context.Context, string) ([]string, error) { return []string{"10.0.0.1"}, answers })
		lookUp := func(hosts ...string) {
			for _, host := range hosts {
				h, done, _ := n.begin(host)
				<-done
				n.answered(h, "10.0.0.1")
			}
		}
		lookUp("web1", "web2", "web3")
		answers = silent
		lookUp("web1", "web2", "web1", "web4")
		answers = nil
		lookUp("web2", "web1")
		answers = silent
		lookUp("web2") // a second outage so soon is not logged
		answers = &net.DNSError{Err: "no such host", IsNotFound: true}
		lookUp("web3", "web3", "web5")
		var logged []string
		for line := range strings.Lines(log.String()) {
			_, text, _ := strings.Cut(strings.TrimSpace(line), "level=")
			logged = append(logged, text)
		}
		want := []string{
			`WARN msg="name lookups fail: using the last known addresses" name=web1 ` +
				`error="name server 10.0.0.53: no answer in time"`,
			`INFO msg="name lookups work again"`,
			`WARN msg="the name has disappeared: its last address is used only for agents" name=web3 addr=10.0.0.1`,
		}
		if !slices.Equal(logged, want) {
			t.Errorf("logged:\n%s", strings.Join(logged, "\n"))
		}
	})
}

func TestInOrder(t *testing.T) {
	for _, test := range [][3]string{
		{"", "", ""},
		{"10.0.0.1 10.0.0.2", "", "10.0.0.1 10.0.0.2"},
		{"10.0.0.1 10.0.0.2", "10.0.0.2", "10.0.0.2 10.0.0.1"},
		{"10.0.0.1 10.0.0.2", "10.0.0.3", "10.0.0.1 10.0.0.2"},
		{"::1 ::2 10.0.0.1 10.0.0.2", "", "::1 10.0.0.1 ::2 10.0.0.2"},
		{"10.0.0.1 ::1 ::2", "::2", "::2 10.0.0.1 ::1"},
	} {
		if got := strings.Join(inOrder(strings.Fields(test[0]), test[1]), " "); got != test[2] {
			t.Errorf("%s with %s: %s", test[0], test[1], got)
		}
	}
}
