package fetch

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
)

func TestGet_connect(t *testing.T) {
	for connect, want := range map[string]string{
		"backend.test":    "192.0.2.5:80 192.0.2.5:81 192.0.2.1:80 192.0.2.5:80",
		"backend.test:88": "192.0.2.5:88 192.0.2.5:81 192.0.2.1:80 192.0.2.5:88",
	} {
		o, hops := getRedirected(t, awa.Website{URL: "http://shop.test/", Connect: connect},
			"Location: http://shop.test:81/", "Location: http://login.test/", "Location: http://SHOP.test/")
		var dialed []string
		for _, hop := range hops {
			dialed = append(dialed, hop.dialed)
		}
		if got := strings.Join(dialed, " "); got != want || hops[0].Host != "shop.test" || o.Web.RedirectsTo != "" {
			t.Errorf("%s: dialed %s for %s with %+v, want %s for shop.test", connect, got, hops[0].Host, o.Web, want)
		}
	}
}

func TestGet_namesThePeer(t *testing.T) {
	for url, want := range map[string]string{
		"http://pool.test/":                       working,
		"http://pool.test/drop":                   working,
		"https://ssh.test/":                       babbling,
		"http://shop.test/to?http://ssh.test/":    babbling,
		"http://shop.test/to?http://closed.test/": "",
	} {
		synctest.Test(t, func(t *testing.T) {
			if o := newWeb(t).get(awa.Website{URL: url}); o.Web.Peer != want {
				t.Errorf("%s: got %q, want %q", url, o.Web.Peer, want)
			}
		})
	}
}

func TestGet_namesTheFirstChoiceThatLost(t *testing.T) {
	for first, want := range map[string][]Passed{
		closed:  {{Addr: closed, Port: "80", Err: syscall.ECONNREFUSED}},
		dark:    {{Addr: dark, Port: "80"}},
		noRoute: nil,
		working: nil,
	} {
		synctest.Test(t, func(t *testing.T) {
			o := Get(t.Context(), awa.Website{URL: "http://shop.test/"}, Network{
				Addresses: func(context.Context, string) ([]string, error) { return []string{first, working}, nil },
				Dial:      newWeb(t).dial,
			})
			if o.Err != nil || !slices.Equal(o.Passed, want) || !slices.Equal(o.Reached, []string{working}) {
				t.Errorf("%s first: got %v, passed %v and reached %v, want %v passed and %s reached",
					first, o.Err, o.Passed, o.Reached, want, working)
			}
		})
	}
}

// A connection in memory has no round trip of the kernel, so the time of its dial counts.
func TestRequest_connectKeepsOnlyTheFirstConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		winner, _ := net.Pipe()
		loser, serverOfLoser := net.Pipe()
		r := &request{
			Addresses: func(context.Context, string) ([]string, error) { return []string{dark, working}, nil },
			Dial: func(ctx context.Context, _, addr string) (net.Conn, error) {
				if addr == working+":80" {
					time.Sleep(30 * time.Millisecond) // simulated: the round trip
					return winner, nil
				}
				<-ctx.Done() // it succeeds just as it is canceled
				return loser, nil
			}}
		if conn, err := r.connect(t.Context(), "shop.test", "80"); conn != winner || r.RTT != 30*time.Millisecond {
			t.Errorf("got %v, %v and a round trip of %v, want the faster connection and 30 ms", conn, err, r.RTT)
		}
		serverOfLoser.SetDeadline(time.Now().Add(time.Second))
		if _, err := serverOfLoser.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the other connection gives %v, want it closed", err)
		}
	})
}

func TestGet_ownTroubleIsNoFailure(t *testing.T) {
	waiting := &awa.PingError{Stage: awa.StageResolve, Err: errors.Join(awa.ErrCantPing, awa.ErrNotLookedUp)}
	for _, c := range []struct{ ofLookup, ofDial, want error }{
		{nil, syscall.EMFILE, awa.ErrShortage},
		{nil, syscall.ENFILE, awa.ErrShortage},
		{nil, awa.ErrShortage, awa.ErrShortage},
		{&awa.PingError{Stage: awa.StageResolve, Err: awa.ErrShortage}, nil, awa.ErrShortage},
		{waiting, nil, awa.ErrNotLookedUp},
	} {
		o := Get(t.Context(), awa.Website{URL: "http://shop.test/"}, Network{
			Addresses: func(context.Context, string) ([]string, error) { return []string{working}, c.ofLookup },
			Dial:      func(context.Context, string, string) (net.Conn, error) { return nil, c.ofDial },
		})
		if _, hasFailed := errors.AsType[*Failure](o.Err); hasFailed || !errors.Is(o.Err, c.want) {
			t.Errorf("lookup %v, dial %v: got %v, want %v", c.ofLookup, c.ofDial, o.Err, c.want)
		}
	}
}
