package page

import (
	"math"
	"strconv"
	"time"

	"are-we-alive/pkg/awa"
)

// Day is how long a strip is.
const Day = 24 * time.Hour

// strip is what a node was in the last day.
type strip struct {
	Share string // for how much of the time that is known it was online: "99.2 %"
	Of    string // what that time is, where it is shorter than the day: "of 11 min"
	Full  bool   // all of the day is known: what has no bar was online
	Bars  []bar
}

// bar is a part of a strip, in hundredths of its width from its left end.
type bar struct {
	X, Width float64
	State    State
	Title    string // "" of one that was online
}

// minBar is the least width of a bar, which one sees and can point at: 14 minutes.
const minBar = 1

// newStrip draws the spans of a node. The bars of what was not online come last, because the short ones are drawn wider than
// they are. What was planned doesn't count.
func newStrip(now time.Time, n Node) strip {
	var online, known time.Duration
	var up, down []bar
	for _, s := range without(n.Spans, n.Planned) {
		lasted := s.To.Sub(s.From)
		known += lasted
		b := newBar(now, s)
		if s.Verdict == awa.Online {
			online += lasted
			up = append(up, b)
			continue
		}
		if b.State = Off; s.Verdict == awa.Unreachable {
			b.State = Cut
		}
		down = append(down, b.titled(now, s, string(s.Verdict)))
	}
	for _, s := range n.Planned {
		b := newBar(now, s)
		b.State = Rest
		down = append(down, b.titled(now, s, "maintenance"))
	}
	drawn := strip{Bars: append(up, down...)}
	switch {
	case known == 0:
		drawn.Share = "-"
		return drawn
	case online == known:
		drawn.Share = "100 %"
	default:
		share := min(100*float64(online)/float64(known), 99.9) // what is not all is not shown as all
		drawn.Share = strconv.FormatFloat(share, 'f', 1, 64) + " %"
	}
	if known < Day-time.Hour && len(n.Planned) == 0 {
		drawn.Of = "of " + awa.Ago(known)
	}
	if known > Day-time.Minute { // what is not down needs no drawing
		drawn.Full, drawn.Bars = true, down
	}
	return drawn
}

func newBar(now time.Time, s awa.Span) bar {
	return bar{X: hundredths(Day - now.Sub(s.From)), Width: hundredths(s.To.Sub(s.From))}
}

// titled returns the bar with its exact times, and wide enough to be seen.
func (b bar) titled(now time.Time, s awa.Span, what string) bar {
	b.Title = what + " " + awa.Ago(s.To.Sub(s.From)) + " since " + moment{now, s.From}.Clock()
	if b.Width < minBar {
		b.X, b.Width = min(b.X, 100-minBar), minBar
	}
	return b
}

// without cuts the second spans out of the first ones. Both are in their order.
func without(spans, planned []awa.Span) (left []awa.Span) {
	for _, s := range spans {
		for _, p := range planned {
			if !p.To.After(s.From) || !p.From.Before(s.To) {
				continue
			}
			if p.From.After(s.From) {
				left = append(left, awa.Span{From: s.From, To: p.From, Verdict: s.Verdict})
			}
			s.From = p.To
		}
		if s.To.After(s.From) {
			left = append(left, s)
		}
	}
	return left
}

// hundredths is a part of a day in hundredths, rounded to its thousandth: a minute and a half.
func hundredths(d time.Duration) float64 {
	return math.Round(1e3*max(0, min(1, float64(d)/float64(Day)))) / 10
}
