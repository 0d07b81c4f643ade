package cli

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"are-we-alive/agent/config"
	"are-we-alive/agent/events"
	"are-we-alive/pkg/awa"
)

// defaultPeriodDays is the length of the period for --availability without --since.
const defaultPeriodDays = 30

// period returns the period of --since and --until. Without --availability, the time of a missing flag is zero.
// With it, the period ends now at the latest.
func (c *eventsCmd) period(now time.Time) (p events.Period, err error) {
	if p.Since, err = parseTime(c.Since, now); err != nil {
		return p, fmt.Errorf("--since: %w", err)
	}
	if p.Until, err = parseTime(c.Until, now); err != nil {
		return p, fmt.Errorf("--until: %w", err)
	}
	if c.Until != "" && !p.Until.After(p.Since) {
		return p, fmt.Errorf("--until (%s) must be later than --since (%s)", zonedText(p.Until), zonedText(p.Since))
	}
	if !c.Availability {
		return p, nil
	}
	if c.Until == "" || p.Until.After(now) {
		p.Until = now
	}
	if c.Since == "" {
		p.Since = p.Until.AddDate(0, 0, -defaultPeriodDays)
	}
	if p.Since.Unix() < 0 {
		return p, errors.New("the period starts before 1970: check the year")
	}
	if !p.Since.Before(now) {
		return p, fmt.Errorf("--since (%s) must be in the past", zonedText(p.Since))
	}
	return p, nil
}

// periodText describes a period that has an end.
func periodText(p events.Period) string {
	if p.Since.IsZero() {
		return "Until " + zonedText(p.Until)
	}
	return "From " + zonedText(p.Since) + " until " + zonedText(p.Until)
}

// zonedText formats a time with its zone. It adds the offset, because several zones share a name such as CST.
func zonedText(t time.Time) string { return t.Format(time.DateTime + " MST -07:00") }

var (
	yearFirst = regexp.MustCompile(`^\d{4}-\d\d-\d\d$`)
	yearLast  = regexp.MustCompile(`^\d\d?[./-]\d\d?[./-]\d\d`)
)

// parseTime parses a duration before now, a date, or a date and time. A date means the start of that day. The zone of
// now applies unless s has an offset, and is the zone of the result. It returns the zero time for "".
func parseTime(s string, now time.Time) (time.Time, error) {
	if s == "" {
		return time.Time{}, nil
	}
	if n, ok := config.WholeDays(s); ok {
		return now.AddDate(0, 0, -n), nil
	}
	if d, err := time.ParseDuration(s); err == nil && d >= 0 {
		return now.Add(-d), nil
	}
	zone := now.Location()
	if date, err := time.Parse(time.DateOnly, s); err == nil {
		return startOfDay(date, zone), nil
	}
	dateAndTime := strings.Replace(s, " ", "T", 1)
	for _, layout := range []string{"2006-01-02T15:04", "2006-01-02T15:04:05"} {
		if at, err := time.Parse(layout+"Z07:00", dateAndTime); err == nil {
			return at.In(zone), nil
		}
		if clock, err := time.Parse(layout, dateAndTime); err == nil {
			return onlyInstant(s, clock, zone)
		}
	}
	switch {
	case yearFirst.MatchString(s):
		return time.Time{}, fmt.Errorf("the calendar has no %s: check the month and the day", s)
	case yearLast.MatchString(s):
		return time.Time{}, fmt.Errorf("%q is ambiguous: write year, month and day, such as 2026-11-25", awa.Clip(s))
	}
	return time.Time{}, fmt.Errorf("%q is not a time: use 24h, 7d, 2026-11-25 or 2026-11-25T18:00", awa.Clip(s))
}

// startOfDay returns the first instant of a date. Daylight saving time repeats or skips midnight in some zones.
func startOfDay(date time.Time, zone *time.Location) time.Time {
	before, after := readings(date, zone)
	if !shows(before, date) && shows(after, date) {
		return after
	}
	return before
}

// onlyInstant returns when the clocks of a zone show a time, unless they do so twice or never. s is the time as typed.
func onlyInstant(s string, clock time.Time, zone *time.Location) (time.Time, error) {
	before, after := readings(clock, zone)
	switch {
	case shows(before, clock) && shows(after, clock) && !before.Equal(after):
		return time.Time{}, fmt.Errorf("%q occurs twice, because the clocks go back: use %s or %s", s,
			before.Format(time.RFC3339), after.Format(time.RFC3339))
	case shows(before, clock):
		return before, nil
	case shows(after, clock):
		return after, nil
	}
	return time.Time{}, fmt.Errorf("%q does not exist, because the clocks go forward: use an earlier or later time", s)
}

// readings interprets a clock time, given in UTC, with the offsets that a zone has a day before and a day after it.
// The results differ only near a change of the clocks, where time.Date would pick one of them without saying so.
func readings(clock time.Time, zone *time.Location) (before, after time.Time) {
	withOffsetOf := func(day time.Time) time.Time {
		_, offset := day.In(zone).Zone()
		return clock.Add(-time.Duration(offset) * time.Second).In(zone)
	}
	return withOffsetOf(clock.AddDate(0, 0, -1)), withOffsetOf(clock.AddDate(0, 0, 1))
}

// shows reports whether the clocks in the zone of at show a clock time at that instant.
func shows(at, clock time.Time) bool { return at.Format(time.DateTime) == clock.Format(time.DateTime) }
