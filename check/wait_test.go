package main

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
)

// healthyAfter returns an agent that reports an offline node until d has passed.
func healthyAfter(d time.Duration) func(context.Context) (awa.ClusterStatus, error) {
	start := time.Now()
	return func(context.Context) (awa.ClusterStatus, error) {
		if time.Since(start) < d {
			return cluster(3, 2), nil
		}
		return cluster(3), nil
	}
}

func TestWait(t *testing.T) {
	for name, test := range map[string]struct {
		args      string
		healthyAt time.Duration // when the cluster becomes healthy
		stop      time.Duration // when a signal arrives; 0 means never
		code      int
		took      time.Duration
		line      string
	}{
		"all is well":           {"--wait 5m", 0, 0, 0, 0, "AWA OK - 3 nodes"},
		"after a while":         {"--wait 5m", 90 * time.Second, 0, 0, 90 * time.Second, "AWA OK - 3 nodes"},
		"never":                 {"--wait 20", time.Hour, 0, 2, 20 * time.Second, "AWA CRITICAL - " + say.Offline("n2")},
		"the time is not whole": {"--wait 1.5s", time.Hour, 0, 2, 1500 * time.Millisecond, "AWA CRITICAL - n2 "},
		"no agent answers":      {"--wait 3s -H 10.0.0.2", time.Hour, 0, 2, 3 * time.Second, "AWA CRITICAL - " + noStatus},
		"a signal": {"--wait 5m", time.Hour, 10500 * time.Millisecond, 3, 10500 * time.Millisecond,
			"AWA UNKNOWN - stopped by a signal before the check ended"},
		"other formats": {"--wait 5m -o names", 2 * time.Second, 0, 0, 2 * time.Second, "n1\nn2\nn3\n"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				if test.stop > 0 {
					time.AfterFunc(test.stop, cancel)
				}
				start := time.Now()
				f := &fake{agents: agents{"127.0.0.1:25483": healthyAfter(test.healthyAt)}}
				code, out, errs := checkWith(t, ctx, f, strings.Fields(test.args)...)
				if took := time.Since(start); code != test.code || took != test.took || !strings.HasPrefix(out, test.line) ||
					errs != "" {
					t.Errorf("exit code %d after %v: %s%s", code, took, out, errs)
				}
			})
		})
	}
}

// wantExitCodes runs check_awa with each command line against an agent that always answers st.
func wantExitCodes(t *testing.T, st awa.ClusterStatus, want map[string]int) {
	t.Helper()
	for args, code := range want {
		f := &fake{agents: agents{"127.0.0.1:25483": answerAfter(0, st)}}
		if got, out, _ := checkWith(t, t.Context(), f, strings.Fields(args)...); got != code {
			t.Errorf("check_awa %s exits with %d, want %d: %s", args, got, code, out)
		}
	}
}

func TestWait_ignoresOnlyThePast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st := cluster(3)
		st.Nodes[1].Crash = &awa.Crash{Back: st.SweptAt.Unix()}
		wantExitCodes(t, st, map[string]int{"": 1, "--wait 5": 0, "--wait 5 --node n2": 0,
			"--wait 5 --health UNEXPECTED_REBOOT=warning": 1})
		st.Health = []awa.Condition{awa.NotNotified.Condition("n2")}
		wantExitCodes(t, st, map[string]int{"--wait 5": 1})
	})
}

func TestWait_pendingCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st := cluster(3)
		st.Nodes[1].Checks = []awa.CheckResult{{Name: "db", State: awa.CheckPending}}
		wantExitCodes(t, st, map[string]int{"": 0, "--wait 5": 3, "--wait 5 --node n2": 1, "--wait 5 --node n1": 0,
			"--wait 5 --checks ok": 0})
		st.Nodes[1].Checks[0].Text = "connection refused"
		wantExitCodes(t, st, map[string]int{"": 3, "-v": 3, "-o json": 3, "--node n2": 1, "--checks ok": 0})
	})
}

func TestRepeat_wrong(t *testing.T) {
	for args, want := range map[string]string{
		"--watch=0.1":          "bad --watch: 0.1 is not from 0.5 to 3600 seconds",
		"--watch=soon":         `bad --watch: "soon" is not a time: give seconds such as 4 or 0.5`,
		"--watch --wait 5m":    "bad --watch: it shows the cluster until you quit, so leave out --wait",
		"--watch -o json":      "bad --watch: it shows the table, so leave out -o json",
		"--wait 0":             "bad --wait: 0 is not from 0.1 to 86400 seconds",
		"--ready":              "bad --ready: it needs a time limit, so add --wait 5m",
		"--wait":               "--wait: its value is missing",
		"--sort size":          `bad --sort: "size" is not an order: use problems, name, rtt or since`,
		"--color yes":          `bad --color: "yes" is not one of auto, always or never`,
		"--problems -o json":   "bad --problems: the format json doesn't support it, so leave out one of the two",
		"--sort rtt -o influx": "bad --sort: the format influx doesn't support it, so leave out one of the two",
		"--mesh -o names":      "bad --mesh: the format names doesn't support it, so leave out one of the two",
	} {
		if _, _, err := parse(strings.Fields(args)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", args, err, want)
		}
	}
	for args, every := range map[string]time.Duration{"--watch": 2 * time.Second, "--watch=5": 5 * time.Second,
		"--watch=1m -v": time.Minute} {
		if c, _, err := parse(strings.Fields(args)); err != nil || c.watch != every {
			t.Errorf("parse(%q) watches every %v, %v; want %v", args, c.watch, err, every)
		}
	}
}

func TestWait_selectedWebsiteNeedsANewRequest(t *testing.T) {
	const requestAt = 30 * time.Second
	for name, test := range map[string]struct {
		args    string
		isWrong bool // the new request fails, which is not confirmed yet
		code    int
		took    time.Duration
		line    string
	}{
		"by name":      {"--wait 1m --node n3", false, 0, requestAt, "n3 online"},
		"by label":     {"--wait 1m --label role=shop", false, 0, requestAt, "1 node online"},
		"not selected": {"--wait 1m --exclude n2", false, 0, 0, "2 nodes online"},
		"too short":    {"--wait 20 --node n3", false, 1, 20 * time.Second, "n3 has not been probed since the wait began"},
		"it fails":     {"--wait 40 --node n3", true, 1, 40 * time.Second, "The last request to n3 has failed"},
		"ready":        {"--wait 40 --ready --node n3", true, 1, 40 * time.Second, "The last request to n3 has failed"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				agent := func(context.Context) (awa.ClusterStatus, error) {
					st := cluster(3)
					n := &st.Nodes[2]
					n.Node = n.Node.WithTCP([]awa.Port{443}).WithWebsite(&awa.Website{URL: "https://shop.test/"})
					n.Node.Labels = map[string]string{"role": "shop"}
					n.Web = &awa.WebResult{Status: 200}
					n.Age = time.Since(start) + time.Second
					if sinceRequest := time.Since(start) - requestAt; sinceRequest >= 0 && test.isWrong {
						n.Web.FailingMS = sinceRequest.Milliseconds() + 1
					} else if sinceRequest >= 0 {
						n.Age = sinceRequest
					}
					return st, nil
				}
				f := &fake{agents: agents{"127.0.0.1:25483": agent}}
				code, out, _ := checkWith(t, t.Context(), f, strings.Fields(test.args)...)
				if took := time.Since(start); code != test.code || took != test.took || !strings.Contains(out, test.line) {
					t.Errorf("exit code %d after %v: %s", code, took, out)
				}
			})
		})
	}
}
