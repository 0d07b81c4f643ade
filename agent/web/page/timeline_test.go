package page

import (
	"slices"
	"testing"
	"time"
	_ "time/tzdata"

	"are-we-alive/test/support/testaid"
)

func TestTimeline(t *testing.T) {
	start := time.Date(2026, 11, 23, 0, 0, 0, 0, time.UTC)
	span := func(from, to time.Duration, state State, what string) Span {
		return Span{From: start.Add(from), To: start.Add(to), State: state, Low: state == Failing, What: what,
			Lasted: to - from}
	}
	const hour = time.Hour
	for name, c := range map[string]struct {
		spans   []Span
		shapes  []shape
		caption caption
	}{
		"unknown time is not green": {
			spans:  []Span{span(6*hour, 12*hour, Up, ""), span(18*hour, Day, Up, "")},
			shapes: []shape{{"up", "M60 0H120v20H60zM180 0H240v20H180z"}},
		},
		"a second of downtime is seen, even at the end": {
			spans:   []Span{span(0, Day-time.Second, Up, ""), span(Day-time.Second, Day, Down, "no answer")},
			shapes:  []shape{{"up", "M0 0H240v20H0z"}, {"off", "M239 1H240v18H239z"}},
			caption: caption{Text: "no answer", State: Down, X: 99.6, Before: true},
		},
		"downtime covers a failing check": {
			spans:   []Span{span(0, time.Second, Planned, "reboot"), span(time.Second, 12*hour, Failing, "disk critical")},
			shapes:  []shape{{"up", "M0 0H120v20H0z"}, {"bad", "M1 13H120v7H1z"}, {"plan", "M0 1H1v18H0z"}},
			caption: caption{Text: "disk critical", State: Failing, X: 50, Low: true},
		},
		"a long span has its caption inside": {
			spans:   []Span{span(0, Day, Down, "no answer")},
			shapes:  []shape{{"off", "M0 1H240v18H0z"}},
			caption: caption{Text: "no answer", State: Down, Inside: true},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := newTimeline(axis{start, start.Add(Day)}, c.spans)
			if !slices.Equal(got.Shapes, c.shapes) || got.Caption != c.caption {
				t.Errorf("got %v and %+v, want %v and %+v", got.Shapes, got.Caption, c.shapes, c.caption)
			}
		})
	}
}

// An axis of any length has a few ticks in order, also when the clocks change.
func TestAxis_Ticks(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	testaid.NoError(t, err)
	for _, end := range []time.Time{
		time.Date(2026, 3, 29, 3, 10, 7, 0, berlin),
		time.Date(2026, 10, 25, 1, 10, 7, 0, time.UTC).In(berlin),
		time.Date(2026, 12, 22, 9, 42, 2, 0, berlin),
	} {
		for length := 10 * time.Second; length <= time.Duration(LastMonth); length += length / 3 {
			ticks := axis{end.Add(-length), end}.Ticks()
			if len(ticks) > 9 {
				t.Errorf("%v before %v: %d ticks", length, end, len(ticks))
			}
			for i := 1; i < len(ticks); i++ {
				if ticks[i].X <= ticks[i-1].X {
					t.Errorf("%v before %v: %v", length, end, ticks)
				}
			}
		}
	}
	end := time.Date(2026, 12, 22, 9, 42, 2, 0, berlin)
	if first := (axis{end.Add(-Day), end}).Ticks()[0]; first != (tick{X: 9.6, Label: "12:00"}) {
		t.Errorf("the first tick of a day is %+v", first)
	}
}
