package page

import (
	"math"
	"strconv"
	"time"

	"are-we-alive/pkg/awa"
)

// Day is the period that a strip covers.
const Day = 24 * time.Hour

// strip is a node's uptime chart for the last day.
type strip struct {
	Uptime string // online percentage of the known time: "99.2 %"
	Of     string // the known time, if less than a day: "of 11 min"
	Full   bool   // the whole day is known, and time without a bar was online
	Bars   []bar
}

// bar is a segment of a strip. X and Width are percentages of the strip's width.
type bar struct {
	X, Width float64
	State    State
	Title    string // "" for an online bar
}

// minBar is the minimum bar width (14 minutes), so that a bar can be seen and hovered over.
const minBar = 1

// newStrip draws a node's spans. Outage bars come last, because short ones are widened and must be on top.
// Maintenance does not count toward the percentage.
func newStrip(now time.Time, n Node) strip {
	var online, known time.Duration
	var up, down []bar
	for _, s := range subtract(n.Spans, n.Maintenance) {
		lasted := s.To.Sub(s.From)
		known += lasted
		b := newBar(now, s)
		if s.Verdict == awa.Online {
			online += lasted
			up = append(up, b)
			continue
		}
		b.State = Down
		if s.Verdict == awa.Unreachable {
			b.State = Degraded
		}
		down = append(down, b.titled(now, s, string(s.Verdict)))
	}
	for _, s := range n.Maintenance {
		b := newBar(now, s)
		b.State = InMaintenance
		down = append(down, b.titled(now, s, "maintenance"))
	}
	drawn := strip{Bars: append(up, down...)}
	switch {
	case known == 0:
		drawn.Uptime = "-"
		return drawn
	case online == known:
		drawn.Uptime = "100 %"
	default:
		percent := min(100*float64(online)/float64(known), 99.9) // never round up to 100 %
		drawn.Uptime = strconv.FormatFloat(percent, 'f', 1, 64) + " %"
	}
	if known < Day-time.Hour && len(n.Maintenance) == 0 {
		drawn.Of = "of " + awa.Ago(known)
	}
	if known > Day-time.Minute { // online bars need not be drawn
		drawn.Full = true
		drawn.Bars = down
	}
	return drawn
}

func newBar(now time.Time, s awa.Span) bar {
	return bar{X: percentOfDay(Day - now.Sub(s.From)), Width: percentOfDay(s.To.Sub(s.From))}
}

// titled returns the bar with its exact times, and wide enough to be seen.
func (b bar) titled(now time.Time, s awa.Span, what string) bar {
	b.Title = what + " " + awa.Ago(s.To.Sub(s.From)) + " since " + moment{now, s.From}.Clock()
	if b.Width < minBar {
		b.X, b.Width = min(b.X, 100-minBar), minBar
	}
	return b
}

// subtract returns spans with the maintenance spans cut out. Both must be sorted by time.
func subtract(spans, maintenance []awa.Span) (left []awa.Span) {
	for _, s := range spans {
		for _, p := range maintenance {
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

// percentOfDay returns d as a percentage of Day, rounded to 0.1 (a minute and a half).
func percentOfDay(d time.Duration) float64 {
	return math.Round(1e3*max(0, min(1, float64(d)/float64(Day)))) / 10
}
