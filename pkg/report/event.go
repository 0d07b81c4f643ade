package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
)

// EventText says what happened, in one line without its time: "db1 is offline after 3 h:
// connect: no answer within 1s".
func EventText(e awa.Event) string { return eventText(e, "is") }

// eventText is EventText with a verb, "is" for one node or "are" for several.
func eventText(e awa.Event, is string) string {
	what := strings.ReplaceAll(safe(string(e.Kind)), "_", " ")
	switch e.Kind {
	case awa.EventOnline, awa.EventUnreachable, awa.EventOffline, awa.EventFlapping:
		what = is + " " + what
	case awa.EventMismatch:
		what = is + " a mismatch"
	case awa.EventMaintenance:
		what = is + " under maintenance"
	case awa.EventMaintenanceEnded:
		what = is + " not under maintenance any more"
	case awa.EventRaised, awa.EventCleared:
		what = safe(string(e.Code)) + " " + what
	case awa.EventSettled:
		what = is + " not flapping any more"
	}
	if name, ok := e.Code.CheckName(); ok {
		what = map[awa.EventKind]string{awa.EventRaised: "failed check ", awa.EventCleared: "stopped failing check "}[e.Kind] +
			safe(name)
	}
	if e.Kind == awa.EventWatching {
		return watchingText(e)
	}
	text := strings.TrimSpace(safe(e.Node) + " " + what)
	switch { // downtime matters more than the preceding uptime
	case e.Away > 0:
		text += " after " + awa.Ago(time.Duration(e.Away)) + " away"
	case e.Lasted > 0:
		text += " " + strings.TrimSpace("after "+awa.Ago(time.Duration(e.Lasted))+" "+safe(string(e.Before)))
	}
	if e.Why != "" {
		text += ": " + safe(e.Why)
	}
	if e.By != "" {
		text += fmt.Sprintf(" (by %s)", safe(e.By))
	}
	return text
}

// watchingText describes an awa.EventWatching: when an agent started watching, and the gap before.
func watchingText(e awa.Event) string {
	text := safe(e.Node) + " watches " + safe(e.Why)
	if e.Lasted > 0 {
		text += " (for " + awa.Ago(time.Duration(e.Lasted)) + ")"
	}
	return text
}

// Happening is what happened to one or several nodes at about the same time.
type Happening struct {
	awa.Event // the newest of the events
	Text      string
}

// sameTime is the window within which matching events of several nodes are merged.
const sameTime = time.Minute

// Happenings merges matching events of several nodes. all must be sorted newest first. It omits the online event of a
// node that has just joined, and health codes that need no action.
func Happenings(all []awa.Event) (some []Happening) {
	joined := map[uint64]time.Time{}
	for _, e := range all {
		if e.Kind == awa.EventJoined {
			joined[e.NodeID] = e.At
		}
	}
	names := [][]string{}
	for _, e := range all {
		if at, ok := joined[e.NodeID]; e.Code.Quiet() || ok && e.Kind == awa.EventOnline && e.At.Sub(at).Abs() < sameTime {
			continue
		}
		last := len(some) - 1
		if last >= 0 && e.Node != "" && e.Kind == some[last].Kind && e.Code == some[last].Code && (e.Kind == awa.EventJoined ||
			e.Why == some[last].Why) && some[last].At.Sub(e.At) < sameTime && !slices.Contains(names[last], e.Node) {
			names[last] = append(names[last], e.Node)
			continue
		}
		some, names = append(some, Happening{e, EventText(e)}), append(names, []string{e.Node})
	}
	for i, nodes := range names {
		if len(nodes) > 1 {
			one := some[i].Event
			one.Node, one.Away, one.Lasted, one.By = "", 0, 0, ""
			if one.Kind == awa.EventJoined {
				one.Why = ""
			}
			some[i].Text = joinNames(nodes, maxWhy) + " " + eventText(one, "are")
		}
	}
	return some
}
