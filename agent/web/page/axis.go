package page

import (
	"math"
	"time"
)

// axis is the period of the timelines.
type axis struct{ from, to time.Time }

// share returns the position of a time on the axis, from 0 to 1.
func (a axis) share(at time.Time) float64 {
	return max(0, min(1, float64(at.Sub(a.from))/float64(a.to.Sub(a.from))))
}

// percent returns a share as a percentage with one decimal.
func percent(share float64) float64 { return math.Round(1000*share) / 10 }

// tick is a grid line.
type tick struct {
	X     float64 // percent
	Label string  // "" if it would collide with an end of the axis
	Minor bool    // the label is hidden on a narrow screen
}

// scale is a distance between ticks, with the layout of their labels.
type scale struct {
	step   time.Duration
	layout string
}

var scales = []scale{
	{5 * time.Second, time.TimeOnly}, {30 * time.Second, time.TimeOnly}, {time.Minute, "15:04"},
	{2 * time.Minute, "15:04"}, {5 * time.Minute, "15:04"}, {15 * time.Minute, "15:04"}, {30 * time.Minute, "15:04"},
	{time.Hour, "15:04"}, {3 * time.Hour, "15:04"}, {12 * time.Hour, "Mon 15:04"}, {Day, "Mon"}, {7 * Day, "2 Jan"},
}

// scale returns the finest scale whose labels fit.
func (a axis) scale() scale {
	const room = 40 // characters of all labels together
	for _, s := range scales {
		if int(a.to.Sub(a.from)/s.step)*max(len(s.layout), len("15:04")) <= room {
			return s
		}
	}
	return scales[len(scales)-1]
}

// Ticks returns the grid lines. They are at round times of the local clock, and weeks start on Monday.
func (a axis) Ticks() (all []tick) {
	s := a.scale()
	year, month, day := a.from.Date()
	monday := day - (int(a.from.Weekday())+6)%7
	sinceMonday := time.Duration(day-monday)*Day + time.Duration(a.from.Hour())*time.Hour
	previous := 0.0
	for offset := sinceMonday.Truncate(s.step); ; offset += s.step {
		at := time.Date(year, month, monday, 0, 0, int(offset.Seconds()), 0, a.from.Location())
		if !at.Before(a.to) {
			return all
		}
		t := tick{X: percent(a.share(at)), Minor: len(all)%2 == 1}
		margin := 1.2 * float64(len(s.layout)) // percent, about half of a label
		if t.X > margin && t.X < 91-margin {
			t.Label = at.Format(s.layout)
		}
		if t.X > previous { // an hour that the clock skips is the same time as the next one
			previous = t.X
			all = append(all, t)
		}
	}
}
