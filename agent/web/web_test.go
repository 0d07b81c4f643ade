package web

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestIndex_headers(t *testing.T) {
	index := New(Config{Name: func() string { return "n1" }, Ready: func() error { return awa.ErrStarting },
		Clock: time.Now})["/"]
	for value, refresh := range map[string]time.Duration{"on": 30 * time.Second, "off": 0} {
		c, err := index([]server.Param{{Name: "refresh", Value: value}})
		testaid.NoError(t, err)
		if h := c.Header; !strings.HasPrefix(h["Content-Security-Policy"], "default-src 'none'") ||
			h["X-Content-Type-Options"] != "nosniff" || h["Referrer-Policy"] != "no-referrer" || c.Refresh != refresh {
			t.Errorf("refresh=%s: %v", value, h)
		}
	}
}

// A scrape is cached for ten times as long as it took, but for at most two seconds.
func TestMetrics_cached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		made := 0
		metrics := New(Config{Clock: time.Now, Last: func() awa.ClusterStatus {
			made++
			<-time.After(time.Second)
			return awa.ClusterStatus{}
		}})["/metrics"]
		for _, want := range []int{1, 1, 2} {
			if _, err := metrics(nil); err != nil || made != want {
				t.Errorf("made %d times, want %d: %v", made, want, err)
			}
			<-time.After(time.Second)
		}
	})
}

// A self-check that hangs is not started again, and its late result is not shown.
func TestMetrics_withoutLabels(t *testing.T) {
	device := awa.NodeStatus{Node: awa.Node{ID: 1, Name: "nas", Labels: map[string]string{"role": "disk"}}.WithPing(),
		Verdict: awa.Online, RTT: time.Millisecond, ReportedBy: []string{"web2"}}
	metrics := New(Config{Clock: time.Now, Last: func() awa.ClusterStatus {
		return awa.ClusterStatus{Agent: "web1", SweptAt: time.Now(), Nodes: []awa.NodeStatus{device}}
	}})["/metrics"]
	for want, query := range map[string][]server.Param{
		`awa_node_rtt_seconds{label_role="disk",measured_by="web2",node="nas"}`: nil,
		`awa_node_rtt_seconds{node="nas"}`:                                      {{Name: "labels", Value: "none"}},
	} {
		if page, err := metrics(query); err != nil || !strings.Contains(string(page.Body), want) {
			t.Errorf("the metrics for %v lack %s: %v", query, want, err)
		}
	}
	if _, err := metrics([]server.Param{{Name: "labels", Value: "no"}}); !errors.Is(err, awa.ErrBadInput) {
		t.Errorf("labels=no returns %v, want bad input", err)
	}
}

func TestHealthz_hangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var selfChecks atomic.Int32
		results := make(chan error, 1)
		healthz := New(Config{Works: func(context.Context) error { selfChecks.Add(1); return <-results }})["/healthz"]
		expect := func(text string, want int32) {
			t.Helper()
			c, err := healthz(nil)
			if err != nil || !strings.Contains(string(c.Body), text) || c.Unhealthy == (text == "ok\n") || selfChecks.Load() != want {
				t.Errorf("%q, %v after %d checks, want %q after %d", c.Body, err, selfChecks.Load(), text, want)
			}
			<-time.After(time.Minute)
		}
		expect("hangs", 1)
		expect("hangs", 1)
		results <- nil
		synctest.Wait()
		results <- errors.New("the disk\nis full")
		expect("the disk is full\n", 2)
		results <- nil
		expect("ok\n", 3)
	})
}
