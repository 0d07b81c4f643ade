package availability

import (
	"time"

	"are-we-alive/pkg/awa"
)

// shortestGap is the least time without a record that gets a remark. Less comes from a restart, or from the clocks.
const shortestGap = time.Minute

// remarkList collects the times of a node that don't count as downtime, but must not pass for good ones.
type remarkList struct {
	asked period
	// unrecorded is the time on the list that follows the last recorded span.
	unrecorded period
	all        []awa.Remark
}

// add adds the next span, in which the node had one state.
func (l *remarkList) add(p period, step awa.RecordStep) {
	switch step.State {
	case awa.NotRecorded, awa.RecordedCutOff:
		return
	}
	l.addGap(period{l.unrecorded.from, p.from})
	l.unrecorded.from = p.to
	switch {
	case l.asked.overlap(p) == 0:
	case step.Failing:
		l.addRemark(awa.RemarkFailing, p)
	case step.State == awa.RecordedUnmeasured:
		l.addRemark(awa.RemarkFlapping, p)
	}
}

// finish returns the remarks.
func (l *remarkList) finish() []awa.Remark {
	l.addGap(l.unrecorded)
	return l.all
}

func (l *remarkList) addGap(p period) {
	if l.asked.overlap(p) >= shortestGap {
		l.addRemark(awa.RemarkUnrecorded, p)
	}
}

// addRemark adds the next remark, or extends the last one.
func (l *remarkList) addRemark(kind awa.RemarkKind, p period) {
	start, end := timeOf(max(p.from, l.asked.from)), timeOf(min(p.to, l.asked.to))
	if last := len(l.all) - 1; last >= 0 && l.all[last].Kind == kind && l.all[last].End.Equal(start) {
		l.all[last].End = end
		return
	}
	l.all = append(l.all, awa.Remark{Start: start, End: end, Kind: kind})
}
