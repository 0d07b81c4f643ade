package probe

import "time"

// This file keeps the agent's own line from being booked against websites. The caller of each function holds mu.
//
// A line that blinks lets some requests through, so one answer doesn't show that it worked while others were silent. But if
// a website answers again that was silent while nothing answered, the line has probably returned.

// excusedFor is how long after a website's last good answer the line can excuse its silence. Without a limit, a flaky
// website could hide a dead one.
const excusedFor = 3 * time.Minute

// line has the last signs that the way to some websites works.
type line struct {
	// answeredAt is when the last request began that got an answer. promptAt leaves out the slow ones, which may have waited
	// for the line.
	answeredAt, promptAt time.Time
}

func (l *line) noteAnswer(r *siteResult, now time.Time) {
	l.answeredAt = latest(l.answeredAt, r.began)
	if now.Sub(r.began) < retryEvery {
		l.promptAt = latest(l.promptAt, r.began)
	}
}

func (w *websites) isFar(addr string) bool { return w.cfg.IsFar != nil && w.cfg.IsFar(addr) }

// lineOf returns the line that a request has needed. An answer from next door says nothing about the uplink.
func (w *websites) lineOf(r *siteResult) *line {
	if r.Web.IsFar {
		return &w.uplink
	}
	return &w.lan
}

// recordLine notes what a website's new result says about the line. Call it before the result becomes the last one.
func (w *websites) recordLine(s *site, r *siteResult, now time.Time) {
	if r.Web.Status == 0 {
		return
	}
	w.lan.noteAnswer(r, now)
	w.lineOf(r).noteAnswer(r, now)
	if s.fault != nil && s.wasAlone {
		w.excuseSilences(s, now)
	}
}

// excuseSilences repeats the silent requests of the websites behind the line over which one has just returned, unless
// callers have their failures already.
func (w *websites) excuseSilences(returned *site, now time.Time) {
	for _, s := range w.sites {
		if s == returned || !s.works() || now.Sub(s.goodAt) > excusedFor {
			continue
		}
		if returned.last.Web.IsFar && !s.last.Web.IsFar {
			continue
		}
		s.excusedAt = now
		if s.last.isSilence() {
			s.last = s.believed
			s.fault = nil
			s.isSuspect = true
			s.requestNow()
		}
	}
}

// believe passes a website's last result on to callers.
func (w *websites) believe(s *site) {
	s.believed = s.last
	s.last.Web.NoneConnects = s.fault != nil && s.hasWorked() && w.lineOf(s.last).answeredAt.Before(s.fault.since)
}
