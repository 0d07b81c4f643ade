package probe

import (
	"net/http"
	"time"
)

// This file slows the requests to a website down after the status 429. Quick retries would use up the allowance, and
// keep the website offline for the agent alone.

// longestPause limits the pause for which a rate limit asks, because nothing is known of the website meanwhile.
const longestPause = 5 * time.Minute

// recordLimit notes whether a website's last request has met a rate limit. A long pause is a warning at once, because the
// website may die during it. Call it after recordAnswer.
func (s *site) recordLimit() {
	if s.last.Web.Status != http.StatusTooManyRequests {
		return
	}
	s.limitedAt = s.last.began
	if s.last.pauseForLimit() > turnEvery {
		s.answers.isMixed = true
	}
}

// isLimited reports whether a rate limit has lately refused a request, and the website has no other failure.
func (s *site) isLimited() bool {
	if s.last == nil {
		return false
	}
	isRefused := s.last.began.Equal(s.limitedAt)
	return isRefused || (s.last.Err == nil && s.last.began.Sub(s.limitedAt) < WarningLasts)
}

// shortenPause ends a long pause after a minute. Callers still get the good result from before it, which would outvote
// the other watchers if the website has died.
func (s *site) shortenPause() {
	if s.timer.Stop() {
		s.timer.Reset(time.Until(s.last.began.Add(turnEvery)))
	}
}

// pauseForLimit returns the time until the next request to a website that is limited. If the user accepts the status 429,
// there is no warning, and so no long pause.
func (r *siteResult) pauseForLimit() time.Duration {
	if r.Err == nil {
		return turnEvery
	}
	return min(max(turnEvery, r.RetryAfter), longestPause)
}
