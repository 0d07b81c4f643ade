package events

import (
	"slices"
	"sort"
	"time"

	"are-we-alive/pkg/awa"
)

// summary turns the tracks of a record into NodeHistory values.
type summary struct {
	*trackSet
	Query
	unwatched unwatched
	days      []moment // the start of each day
	buffer    []piece
}

func newSummary(r *trackSet, q Query) *summary {
	s := &summary{trackSet: r, Query: q, unwatched: r.unwatched()}
	if q.Days {
		s.days = dayStarts(r.now, q.Period)
	}
	return s
}

// dayStarts returns the start of each calendar day in a period that ends now.
func dayStarts(now time.Time, period time.Duration) (starts []moment) {
	year, month, day := now.Add(-period).Date()
	for ; ; day++ {
		start := time.Date(year, month, day, 0, 0, 0, 0, now.Location())
		if start.Hour() == 23 { // summer time skips midnight in some zones
			_, start = start.ZoneBounds()
		}
		if start.After(now) {
			return starts
		}
		starts = append(starts, start.Sub(now))
	}
}

// of returns the history of a node.
func (s *summary) of(n *awa.NodeStatus) NodeHistory {
	t := s.tracks[n.Node.ID]
	t.finish(n)
	countsFrom := t.floor
	if t.joined != nil { // until a new node has been online, its address may be wrong or not in use yet
		countsFrom = t.firstUp()
	}
	s.buffer = t.pieces(s.buffer, s.unwatched, countsFrom)
	pieces := s.buffer
	h := NodeHistory{Codes: t.times, Uptime: t.uptime(pieces, -s.Period, never), Days: s.sumDays(t, pieces)}
	for i, period := range awa.HistorySpans {
		h.Uptimes[i] = t.uptime(pieces, -period, never)
	}
	if i := slices.IndexFunc(pieces, func(p piece) bool { return p.kind != Unwatched }); i >= 0 {
		h.Begins = s.time(pieces[i].from)
	}
	s.addSpansAndOutages(&h, pieces)
	s.addUnseenCrashes(&h, t)
	return h
}

// between returns the pieces that reach into the time between two moments.
func between(pieces []piece, from, to moment) []piece {
	first := sort.Search(len(pieces), func(i int) bool { return pieces[i].to > from })
	pieces = pieces[first:]
	return pieces[:sort.Search(len(pieces), func(i int) bool { return pieces[i].from >= to })]
}

// uptime adds up the time between two moments.
func (t *track) uptime(pieces []piece, from, to moment) (u awa.Uptime) {
	pieces = between(pieces, from, to)
	for i := range pieces {
		pieces[i].count(&u, from, to)
	}
	for _, f := range t.faults {
		if f.at < from || f.at >= to {
			continue
		}
		if f.crashed {
			u.Crashes++
		}
		if f.killed {
			u.Kills++
		}
	}
	return u
}

func (s *summary) sumDays(t *track, pieces []piece) []Day {
	days := make([]Day, len(s.days))
	for i, from := range s.days {
		to := never
		if i+1 < len(s.days) {
			to = s.days[i+1]
		}
		day := Day{Start: s.time(from), Uptime: t.uptime(pieces, from, to)}
		var worst *problem
		for _, p := range between(pieces, from, to) {
			if p.kind != Problem {
				continue
			}
			day.Problem += min(p.to, to) - max(p.from, from)
			if p.problem.isWorse(worst) {
				worst = p.problem
				day.Code = worst.code
				day.Severity = worst.severity
			}
		}
		days[i] = day
	}
	return days
}

// addSpansAndOutages goes back from now to the start of the period, so that the limits cut the oldest.
func (s *summary) addSpansAndOutages(h *NodeHistory, pieces []piece) {
	from := -s.Period
	for end := len(pieces); end > 0 && pieces[end-1].to > from; {
		start := startOfRun(pieces[:end])
		var outage *awa.Outage
		if pieces[start].isOutage() {
			outage = s.addOutage(h, pieces[start:end])
		}
		for i := end - 1; i >= start && pieces[i].to > from; i-- {
			continues := i+1 < len(pieces) && pieces[i].sameSpan(&pieces[i+1])
			s.addSpan(h, &pieces[i], continues, outage)
		}
		end = start
	}
	if from < s.floor {
		continues := len(pieces) > 0 && pieces[0].kind == Unwatched
		s.addSpan(h, &piece{from: from, to: s.floor}, continues, nil)
	}
	slices.Reverse(h.Spans)
}

// startOfRun returns where the outage of the last piece starts, or the last piece if that is not one. An outage continues
// through a time in which this agent was not running.
func startOfRun(pieces []piece) int {
	start := len(pieces) - 1
	last := &pieces[start]
	for i := start - 1; last.isOutage() && i >= 0 && last.sameOutage(&pieces[i]); i-- {
		if pieces[i].isOutage() {
			start = i
		}
	}
	return start
}

// addSpan adds a piece that is before all others. If continues is set, it extends the span that was added last.
func (s *summary) addSpan(h *NodeHistory, p *piece, continues bool, outage *awa.Outage) {
	from := max(p.from, -s.Period)
	switch {
	case continues && h.CutSpans == 0:
		h.Spans[len(h.Spans)-1].From = s.time(from)
	case continues:
	case len(h.Spans) >= s.Spans:
		h.CutSpans++
	default:
		span := Span{Kind: p.kind, From: s.time(from), To: s.time(p.to)}
		if p.isOutage() {
			span.Outage = outage
		}
		if p.kind == Problem {
			span.Code = p.problem.code
			span.State = p.problem.state
			span.Severity = p.problem.severity
		}
		h.Spans = append(h.Spans, span)
	}
}

// addOutage adds the outage that consists of some pieces and is before all others. It returns nil if the limits are
// reached.
func (s *summary) addOutage(h *NodeHistory, pieces []piece) *awa.Outage {
	first := &pieces[0]
	kind := awa.OutagePlanned
	switch {
	case first.kind == Maintenance:
		kind = awa.OutageMaintenance
		h.Counts.Maintenance++
	case slices.ContainsFunc(pieces, func(p piece) bool { return p.kind != Planned && p.kind != Unwatched }):
		kind = awa.OutageUnplanned
		h.Counts.Unplanned++
	default:
		h.Counts.Planned++
	}
	if len(h.Outages) >= s.Outages && len(h.Spans) >= s.Spans {
		return nil
	}
	to := pieces[len(pieces)-1].to
	o := &awa.Outage{Kind: kind, From: s.time(first.from), To: s.time(to), Ongoing: to == 0}
	if first.kind == Maintenance {
		o.Lasted = awa.Seconds(to - first.from)
		o.Reason = first.maintenance.reason
		o.By = first.maintenance.by
	} else {
		describe(o, pieces)
	}
	if len(h.Outages) < s.Outages {
		h.Outages = append(h.Outages, *o)
	}
	return o
}

// describe adds to an outage the downtime and the episode of its pieces.
func describe(o *awa.Outage, pieces []piece) {
	for i := range pieces {
		o.Lasted += awa.Seconds(pieces[i].down)
	}
	e := pieces[0].state.episode
	o.Flapping = pieces[0].kind == Flapping
	o.Ongoing = o.Ongoing && e.back == ""
	e.explain(o)
}

// explain adds to an outage how the episode began and ended.
func (e *episode) explain(o *awa.Outage) {
	o.Verdict = e.verdict
	o.Cause = e.name
	o.Detail = e.detail
	o.StopReason = e.stopReason
	o.Return = e.back
	o.Crashed = e.crashed
	o.Killed = e.killed
}

// addUnseenCrashes adds an outage without a length for each unexpected reboot whose downtime this agent didn't see.
func (s *summary) addUnseenCrashes(h *NodeHistory, t *track) {
	for _, f := range t.faults {
		if !f.crashed || !f.unseen || f.at < -s.Period {
			continue
		}
		h.Counts.Unplanned++
		at := s.time(f.at)
		i := sort.Search(len(h.Outages), func(i int) bool { return h.Outages[i].From.Before(at) })
		o := awa.Outage{Kind: awa.OutageUnplanned, From: at, To: at, Return: awa.EventRebooted, Crashed: true}
		h.Outages = slices.Insert(h.Outages, i, o)
		h.Outages = h.Outages[:min(len(h.Outages), s.Outages)]
	}
}
