package checks

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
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
			t.Errorf("%s: %s", text, got)
		}
	}
}

func TestRunner_Set_keepsTheAttemptsOfAnUnchangedCheck(t *testing.T) {
	r := New(slog.New(slog.DiscardHandler))
	for range defaultAttempts {
		r.Set(mustParse(t, `{"a": "p"}`))
		r.note(r.all[0], awa.CheckResult{State: awa.CheckCritical})
	}
	if got := r.Results()[0]; got.State != awa.CheckCritical {
		t.Errorf("got %+v", got)
	}
}

func TestRunner_times(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began := New(slog.New(slog.DiscardHandler)), time.Now()
		var runs testaid.Log
		r.run = func(c Check, ctx context.Context) awa.CheckResult {
			second := int(time.Since(began).Seconds())
			fmt.Fprintf(&runs, "%s%d ", c.Name, second)
			switch {
			case second > 300:
				<-ctx.Done()
			case c.Name == "a" && second > 60 && second <= 150:
				return awa.CheckResult{State: awa.CheckCritical}
			}
			return awa.CheckResult{State: awa.CheckOK}
		}
		r.Set(mustParse(t, `{"a": "p", "b": "p", "c": "p"}`))
		go r.Run(t.Context())
		for _, step := range []struct {
			second time.Duration
			want   awa.CheckState
		}{{149, awa.CheckOK}, {151, awa.CheckCritical}, {196, awa.CheckOK}, {479, awa.CheckOK}, {481, awa.CheckUnknown}} {
			time.Sleep(time.Until(began.Add(step.second * time.Second))) // of the bubble's clock
			if got := r.Results()[0]; got.State != step.want {
				t.Errorf("after %d s it is %+v", step.second, got)
			}
		}
		if !strings.HasPrefix(runs.String(), "a0 b0 c0 c20 b40 a60 c80 b100 a120 a135 ") {
			t.Errorf("the runs are %s", &runs)
		}
	})
}
