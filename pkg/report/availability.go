package report

import (
	"strconv"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// Availability is the share of a period in which a node was online, formatted for display.
type Availability struct {
	Period  string // "7 days"
	Percent string // "99.94%", or "not measured"
}

// Availabilities returns a node's availability for each of awa.HistorySpans, given the age of its record. No period is
// longer than the record, so that two good hours don't pass for 90 days. In the first hour there is none. isOwn is set
// if the record is that of the node's own agent; see OwnUptime.
func Availabilities(uptimes [len(awa.HistorySpans)]awa.Uptime, age time.Duration, isOwn bool) (all []Availability) {
	if age < time.Hour {
		return nil
	}
	for i, span := range awa.HistorySpans {
		a := Availability{Period: words.Period(min(span, age)), Percent: "not measured"}
		uptime, bound := uptimes[i], ""
		if isOwn {
			uptime, bound = OwnUptime(uptime, Unwatched(uptime, min(span, age)))
		}
		if percent, ok := uptime.Percent(2); ok {
			a.Percent = bound + strconv.FormatFloat(percent, 'f', -1, 64) + "%"
		}
		if i > 0 && all[i-1].Period == a.Period { // the record is only a little longer than the previous period
			all = all[:i-1]
		}
		all = append(all, a)
		if age <= span {
			break
		}
	}
	return all
}

// minUnwatched is the least time that Unwatched reports. A record and its period can end some seconds apart.
const minUnwatched = 10 * time.Second

// Unwatched returns the time of a period for which an agent's record of a node has nothing.
func Unwatched(u awa.Uptime, period time.Duration) time.Duration {
	if rest := period - time.Duration(u.Watched+u.Maintenance); rest >= minUnwatched {
		return rest
	}
	return 0
}

// OwnUptime returns what an agent can claim of its own node. It may have been offline whenever it didn't watch, so that
// time counts as downtime. If there is any, bound is the "≥" that precedes the percentage.
func OwnUptime(u awa.Uptime, unwatched time.Duration) (least awa.Uptime, bound string) {
	if unwatched == 0 {
		return u, ""
	}
	u.Watched += awa.Seconds(unwatched)
	return u, "≥"
}

// SeenBy says whose record of a node some figures are from: "as seen by web1, which didn't watch it for 3 min".
func SeenBy(agent string, unwatched time.Duration) string {
	if unwatched == 0 {
		return "as seen by " + agent
	}
	return "as seen by " + agent + ", which didn't watch it for " + words.Lasted(unwatched)
}
