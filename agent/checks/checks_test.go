package checks

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func mustParse(t *testing.T, text string) []Check {
	t.Helper()
	var c Config
	testaid.NoError(t, c.UnmarshalText([]byte(text)))
	return c.Checks
}

func TestConfig(t *testing.T) {
	got := mustParse(t, `{"b": "p -w 10% 'a; b' '$HOME'", "#c": 1, "a": {"args": ["p"], "interval": "5s", "attempts": 1}}`)
	want := []Check{
		{Name: "a", Args: []string{"p"}, Interval: 5 * time.Second, Timeout: 5 * time.Second, Attempts: 1},
		{Name: "b", Args: []string{"p", "-w", "10%", "a; b", "$HOME"}, Interval: time.Minute, Timeout: 30 * time.Second,
			Attempts: 3},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("it reads %+v", got)
	}
	for text, want := range map[string]string{
		`["secret"]`:                               "must be an object",
		`{"a b": "p"}`:                             "name it with",
		`{"a": " "}`:                               "name a program",
		`{"a": "p secret | q"}`:                    "no shell",
		`{"a": "p 'secret"}`:                       "no shell",
		`{"a": {"args": ["p"], "every": "1m"}}`:    "write a command",
		`{"a": {"args": ["p"], "interval": "60"}}`: "set interval",
		`{"a": {"args": ["p"], "timeout": "2m"}}`:  "set timeout to a time from 1s to 1m",
		`{"a": {"args": ["p"], "attempts": 0}}`:    "set attempts",
	} {
		if got := fmt.Sprint(new(Config).UnmarshalText([]byte(text))); !strings.Contains(got, want) || strings.Contains(got,
			"secret") {
			t.Errorf("UnmarshalText(%s) = %s, want %q and no secret", text, got, want)
		}
	}
}

func TestRunner_Set_keepsTheAttemptsOfAnUnchangedCheck(t *testing.T) {
	r := New(t.TempDir(), slog.New(slog.DiscardHandler))
	r.Set(mustParse(t, `{"a": "p"}`))
	r.note(r.all[0], awa.CheckResult{State: awa.CheckOK})
	for range DefaultAttempts {
		r.Set(mustParse(t, `{"a": "p"}`))
		r.note(r.all[0], awa.CheckResult{State: awa.CheckCritical})
	}
	if got := r.Results()[0]; got.State != awa.CheckCritical {
		t.Errorf("got %+v", got)
	}
}

// start runs checks in a synctest bubble, with run in place of their programs. The log has a word such as a60 for each
// run: the check's name and the second.
func start(t *testing.T, config string, run func(context.Context, Check, int) awa.CheckState) (*Runner, *testaid.Log) {
	return startIn(t, t.TempDir(), config, run)
}

// startIn is like start with a data directory.
func startIn(t *testing.T, dir, config string,
	run func(context.Context, Check, int) awa.CheckState) (*Runner, *testaid.Log) {
	r, began := New(dir, slog.New(slog.DiscardHandler)), time.Now()
	var runs testaid.Log
	r.run = func(c Check, ctx context.Context) awa.CheckResult {
		second := int(time.Since(began).Seconds())
		fmt.Fprintf(&runs, "%s%d ", c.Name, second)
		return awa.CheckResult{Name: c.Name, State: run(ctx, c, second)}
	}
	r.Set(mustParse(t, config))
	go r.Run(t.Context())
	return r, &runs
}

// pass advances the bubble's clock.
func pass(seconds time.Duration) {
	<-time.After(seconds * time.Second)
	synctest.Wait()
}

func expectRuns(t *testing.T, runs *testaid.Log, name, want string) {
	t.Helper()
	var got []string
	for run := range strings.FieldsSeq(runs.String()) {
		if second, ok := strings.CutPrefix(run, name); ok {
			got = append(got, second)
		}
	}
	if strings.Join(got, " ") != want {
		t.Errorf("%s ran at %v, want %s", name, got, want)
	}
}

func TestRunner_times(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, runs := start(t, `{"a": "p", "b": "p", "c": "p"}`, func(_ context.Context, c Check, second int) awa.CheckState {
			if c.Name == "a" && second > 60 && second <= 150 {
				return awa.CheckCritical
			}
			return awa.CheckOK
		})
		for _, step := range []struct {
			seconds time.Duration
			want    awa.CheckState
		}{{149, awa.CheckOK}, {1, awa.CheckCritical}, {44, awa.CheckCritical}, {1, awa.CheckOK}} {
			pass(step.seconds)
			if got := r.Results()[0]; got.State != step.want {
				t.Errorf("after the runs %s: got %+v", runs, got)
			}
		}
		expectRuns(t, runs, "a", "0 60 120 135 150 165 180 195")
		expectRuns(t, runs, "b", "0 40 100 160")
		expectRuns(t, runs, "c", "0 20 80 140")
	})
}

func TestRunner_Set_repeatsOnlyAFailingCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const config, hour = `{"a": {"args": ["p"], "interval": "24h"}, "b": {"args": ["p"], "interval": "24h"}}`, 3600
		r, runs := start(t, config, func(_ context.Context, c Check, second int) awa.CheckState {
			if c.Name == "a" && second > 0 && second < 40*hour {
				return awa.CheckCritical
			}
			return awa.CheckOK
		})
		pass(40 * hour)
		r.Set(mustParse(t, config))
		pass(30)
		if got := r.Results()[0]; got.State != awa.CheckOK {
			t.Errorf("30 s after the reload, the check is %s", got.State)
		}
		expectRuns(t, runs, "a", "0 86400 108000 129600 144000 144015 144030")
		expectRuns(t, runs, "b", "0 43200 129600")
	})
}

func TestRunner_unkillableChecksDelayNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := `{"a": "p"`
		for i := range awa.MaxChecks - 1 {
			config += fmt.Sprintf(`, "nfs%02d-": "p"`, i)
		}
		mounted := make(chan struct{})
		r, runs := start(t, config+"}", func(_ context.Context, c Check, _ int) awa.CheckState {
			if c.Name != "a" {
				<-mounted
			}
			return awa.CheckOK
		})
		pass(300)
		expectRuns(t, runs, "a", "0 60 120 180 240 300")
		expectRuns(t, runs, "nfs00-", "0")
		if got := r.Results(); got[0].State != awa.CheckOK || got[1].State != awa.CheckUnknown {
			t.Errorf("while the mount is dead: %+v", got[:2])
		}
		close(mounted)
		pass(45)
		if got := r.Results()[1]; got.State != awa.CheckOK {
			t.Errorf("after the mount is back: %+v", got)
		}
	})
}

func TestRunner_Set_killsAChangedCheckBeforeItRunsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, runs := start(t, `{"a": "old", "b": "p", "c": "p"}`, func(ctx context.Context, c Check, _ int) awa.CheckState {
			if c.Args[0] == "old" {
				<-ctx.Done()
				<-time.After(time.Second)
			}
			return awa.CheckOK
		})
		pass(5)
		r.Set(mustParse(t, `{"a": "new", "b": "p"}`))
		pass(40)
		expectRuns(t, runs, "a", "0 6")
		expectRuns(t, runs, "b", "0 40")
		expectRuns(t, runs, "c", "0")
	})
}

func TestRunner_Run_endsDespiteAnUnkillableCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := New(t.TempDir(), slog.New(slog.DiscardHandler))
		r.run = func(Check, context.Context) awa.CheckResult {
			<-t.Context().Done()
			return awa.CheckResult{}
		}
		r.Set(mustParse(t, `{"a": "p", "b": "p"}`))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		testaid.NoError(t, r.Run(ctx))
		if took := time.Since(began); took > time.Second+killTime {
			t.Errorf("Run took %v", took)
		}
	})
}

func TestRunner_firstFailure(t *testing.T) {
	for name, test := range map[string]struct {
		takes    time.Duration // one run
		okFrom   int           // second
		seconds  time.Duration
		want     awa.CheckState
		mostRuns int
	}{
		"healthy":       {seconds: 600, want: awa.CheckOK, mostRuns: 1},
		"during a blip": {okFrom: 2, seconds: 1, want: awa.CheckPending, mostRuns: 2},
		"after a blip":  {okFrom: 2, seconds: 2, want: awa.CheckOK, mostRuns: 3},
		"fails":         {okFrom: 9999, seconds: 40, want: awa.CheckCritical, mostRuns: 17},
		"fails slowly":  {takes: 30 * time.Second, okFrom: 9999, seconds: 61, want: awa.CheckCritical, mostRuns: 2},
		"is starting":   {okFrom: 9999, seconds: 29, want: awa.CheckPending, mostRuns: 15},
		"starts late":   {okFrom: 20, seconds: 40, want: awa.CheckOK, mostRuns: 15},
		"stays down":    {okFrom: 9999, seconds: 3600, want: awa.CheckCritical, mostRuns: 35},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const hourly = `{"a": {"args": ["p"], "interval": "1h"}}`
				r, runs := start(t, hourly, func(_ context.Context, _ Check, second int) awa.CheckState {
					<-time.After(test.takes)
					if second < test.okFrom {
						return awa.CheckCritical
					}
					return awa.CheckOK
				})
				pass(test.seconds)
				got := r.Results()[0]
				if got.State != test.want || len(strings.Fields(runs.String())) > test.mostRuns {
					t.Errorf("got %s after the runs %s, want %s in %d runs", got.State, runs, test.want, test.mostRuns)
				}
			})
		})
	}
}

func TestRunner_afterRestart(t *testing.T) {
	const (
		ok       = awa.CheckOK
		warning  = awa.CheckWarning
		critical = awa.CheckCritical
		pending  = awa.CheckPending
	)
	for name, test := range map[string]struct {
		before  awa.CheckState
		upFrom  int            // the second until which the check is critical
		then    awa.CheckState // its result from then on
		changes []awa.CheckState
	}{
		"a service starts in 80 s":    {ok, 80, ok, []awa.CheckState{pending, ok}},
		"a service doesn't start":     {ok, 0, critical, []awa.CheckState{pending, critical}},
		"a failure stays":             {critical, 0, critical, []awa.CheckState{critical}},
		"the reboot mends it":         {critical, 20, ok, []awa.CheckState{critical, ok}},
		"a warning is worse at first": {warning, 20, warning, []awa.CheckState{pending, warning}},
		"a warning has got worse":     {warning, 0, critical, []awa.CheckState{pending, critical}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) {
				startIn(t, dir, `{"a": "p"}`, func(context.Context, Check, int) awa.CheckState { return test.before })
				pass(60)
			})
			synctest.Test(t, func(t *testing.T) {
				r, _ := startIn(t, dir, `{"a": "p"}`, func(_ context.Context, _ Check, second int) awa.CheckState {
					if second < test.upFrom {
						return critical
					}
					return test.then
				})
				var changes []awa.CheckState
				for second := range 600 {
					pass(1)
					got := r.Results()[0]
					if got.State == pending && ((got.Text == "") != (test.before == ok) || second > 105) {
						t.Fatalf("after %d s it is %+v, want a text only after a failure, and a result by 105 s", second, got)
					}
					changes = slices.Compact(append(changes, got.State))
				}
				if !slices.Equal(changes, test.changes) {
					t.Errorf("the states are %v, want %v", changes, test.changes)
				}
			})
		})
	}
}
