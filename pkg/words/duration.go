package words

import (
	"fmt"
	"strconv"
	"time"
)

const day = 24 * time.Hour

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
