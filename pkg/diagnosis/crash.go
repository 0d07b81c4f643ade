package diagnosis

import (
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// Downtime is when the subjects of an unexpected reboot were down. It is zero if that is unknown for any of them.
type Downtime struct {
	// First and Last are when the first and the last subject were last known to run.
	First, Last time.Time
	// Longest is the longest time until the agent of a subject started again, or 0 if that is unknown.
	Longest time.Duration
}

// ofCrash returns the finding about a node's unexpected reboot, while that is a warning. It judges by the time of the
// sweep, which is from the same clock as the crash.
func (v *view) ofCrash(n *awa.NodeStatus) []Finding {
	if !n.Crash.Warns(v.sweptAt) {
		return nil
	}
	return []Finding{v.newCrash(n)}
}

func (v *view) newCrash(n *awa.NodeStatus) Finding {
	f := v.newWarning(n.Node, Crashed)
	f.Code = awa.UnexpectedReboot
	f.Since = unixTime(n.Crash.Back)
	f.Down = downtimeOf(*n.Crash)
	return f.withText()
}

func downtimeOf(c awa.Crash) Downtime {
	if c.At == 0 {
		return Downtime{}
	}
	at := time.Unix(c.At, 0)
	back := time.Unix(c.Back, 0) // it is earlier if the clock was wrong after the boot
	return Downtime{First: at, Last: at, Longest: max(0, back.Sub(at))}
}

// merge returns what is true of the subjects of both downtimes.
func (d Downtime) merge(other Downtime) Downtime {
	if d.First.IsZero() || other.First.IsZero() {
		return Downtime{}
	}
	if other.First.Before(d.First) {
		d.First = other.First
	}
	if other.Last.After(d.Last) {
		d.Last = other.Last
	}
	if d.Longest == 0 || other.Longest == 0 {
		d.Longest = 0
		return d
	}
	d.Longest = max(d.Longest, other.Longest)
	return d
}

// downtime says when the subjects went down and for how long: " at 03:12, back after 4 min". It is "" if that is unknown.
func (f Finding) downtime() string {
	if f.Down.First.IsZero() {
		return ""
	}
	text := " " + At(f.Down.First, f.At)
	first := Clock(f.Down.First, f.At)
	last := Clock(f.Down.Last, f.At)
	if first != last {
		text = " between " + first + " and " + last
	}
	text = f.withZone(text)
	switch {
	case f.Down.Longest == 0, first != last:
		return text
	case len(f.Nodes) > 1:
		return text + ", back within " + words.Ago(f.Down.Longest)
	}
	return text + ", back after " + words.Ago(f.Down.Longest)
}

// PastCrashes returns a finding for each unexpected reboot that a status still has, but that is no longer a warning.
func PastCrashes(st awa.ClusterStatus, now time.Time) (all []Finding) {
	v := newView(st, now)
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Crash != nil && !n.Crash.Warns(v.sweptAt) {
			f := v.newCrash(n)
			f.Severity = awa.SeverityOK
			all = append(all, f)
		}
	}
	return all
}
