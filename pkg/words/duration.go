package words

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

// ParseDuration reads a duration that a user has typed. It accepts Go's spelling, which whole days can precede: "90s",
// "1h30m", "7d", "1d12h". A day has 24 hours. The caller checks the range, because "-5s" is a duration too.
func ParseDuration(s string) (time.Duration, error) {
	inHours := s
	if digits, rest, hasDays := strings.Cut(s, "d"); hasDays {
		if days, err := strconv.ParseUint(digits, 10, 32); err == nil {
			inHours = fmt.Sprintf("%dh%s", 24*days, rest)
		}
	}
	d, err := time.ParseDuration(inHours) // it refuses an overflow, a sign after the days, and any "d" that is left
	if err != nil {
		return 0, fmt.Errorf("%q is not a time: use one such as 30m, 2h or 7d", Clip(s))
	}
	return d, nil
}

// WithoutDays rewrites a duration that has days, such as "1d12h" to "36h", and returns any other text as it is. Files,
// the node list and requests get this spelling: the node list takes no other, and stored settings are compared as text.
func WithoutDays(s string) string {
	d, err := ParseDuration(s)
	switch {
	case err != nil || !strings.Contains(s, "d"):
		return s
	case d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return d.String()
}

// Duration spells a duration for people, in at most two units: "500 ms", "1.5 s", "1 min 30 s", "4 h", "3 d 4 h". It
// drops what is smaller than the second unit, or than a millisecond. Days start at 48 h, as in Ago, which has only
// the first unit. A negative duration counts as 0.
//
// A value that the reader types into a flag or a file keeps Go's spelling.
func Duration(d time.Duration) string {
	switch {
	case d < time.Millisecond:
		return "0 s"
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < time.Minute:
		return strconv.FormatFloat(float64(d.Milliseconds())/1000, 'f', -1, 64) + " s"
	case d < time.Hour:
		return twoUnits(d/time.Minute, "min", d%time.Minute/time.Second, "s")
	case d < 2*day:
		return twoUnits(d/time.Hour, "h", d%time.Hour/time.Minute, "min")
	}
	return twoUnits(d/day, "d", d%day/time.Hour, "h")
}

// twoUnits joins two counts with their units, and omits the second if it is 0.
func twoUnits(large time.Duration, largeUnit string, small time.Duration, smallUnit string) string {
	if small == 0 {
		return fmt.Sprintf("%d %s", large, largeUnit)
	}
	return fmt.Sprintf("%d %s %d %s", large, largeUnit, small, smallUnit)
}

// Ago formats a duration in a single unit, such as "4 min". A negative duration, caused by clock skew, counts as 0.
func Ago(d time.Duration) string {
	d = d.Round(time.Second)
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%d s", max(0, int(d.Seconds())))
	case d < time.Hour:
		return fmt.Sprintf("%d min", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", int(d.Hours()))
	}
	return fmt.Sprintf("%d d", int(d.Hours()/24))
}

// Lasted formats how long something lasted, in whole minutes from a minute on: "55 s", "23 min", "1 h 12 min", "3 d 4 h".
func Lasted(d time.Duration) string {
	d = max(d, time.Second).Round(time.Second)
	if d >= time.Minute {
		d = d.Truncate(time.Minute)
	}
	return Duration(d)
}

// LastedExactly is like Lasted, but keeps the seconds for a table of events: "4 min 12 s", "3.5 s". It returns "" if d
// is unknown (0).
func LastedExactly(d time.Duration) string {
	const step = 100 * time.Millisecond
	switch {
	case d <= 0:
		return ""
	case d < 10*time.Second:
		return Duration(max(step, d.Round(step)))
	}
	return Duration(d.Truncate(time.Second))
}

// Period formats the period that a figure covers, in whole words: "5 minutes", "24 hours", "7 days".
func Period(d time.Duration) string { return Count(wholeUnits(d)) }

// FirstPeriod is like Period for the time since a start: "first minute", "first 5 minutes".
func FirstPeriod(d time.Duration) string {
	n, unit := wholeUnits(d)
	if n == 1 {
		return "first " + unit
	}
	return "first " + Count(n, unit)
}

func wholeUnits(d time.Duration) (n int, unit string) {
	switch {
	case d < time.Hour:
		return max(1, int(d/time.Minute)), "minute"
	case d < 2*day:
		return int(d / time.Hour), "hour"
	}
	return int(d.Round(day) / day), "day"
}

// Latency formats a round trip or a response time with two or three digits: "0.2 ms", "12 ms", "1.2 s".
func Latency(d time.Duration) string {
	ms := float64(d) / float64(time.Millisecond)
	switch {
	case ms < 9.95:
		return strconv.FormatFloat(ms, 'f', 1, 64) + " ms"
	case ms < 999.5:
		return strconv.FormatFloat(ms, 'f', 0, 64) + " ms"
	}
	return strconv.FormatFloat(d.Seconds(), 'f', 1, 64) + " s"
}
