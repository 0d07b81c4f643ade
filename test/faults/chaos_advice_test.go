//go:build system

package faults

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
)

// unlistedClears is how long UNLISTED can outlast its cause: 15 s, and a background check.
const unlistedClears = 20 * time.Second

// unlist records that agents may be missing from the cluster's list, from now until listed is called.
func (c *chaos) unlist(agents ...*agent) (listed func()) {
	from := time.Now()
	return func() { c.noteUnlisted(from, agents...) }
}

// noteUnlisted records that agents may have been missing from the cluster's list, from a time until now.
func (c *chaos) noteUnlisted(from time.Time, agents ...*agent) {
	missing := span{from, time.Now().Add(allowance(unlistedClears))}
	for _, a := range agents {
		c.unlisted[a] = append(c.unlisted[a], missing)
	}
}

// judgeAdvice checks that no answer advises stopping or emptying a healthy agent. The chaos never runs a copy of an
// agent, starts a second cluster or damages a file, so such advice is right only for an agent that is not on the list.
// Advice that starts with awa.SeeReset counts once the code has lasted that long.
func (c *chaos) judgeAdvice(answers []witnessed, servers []*agent) {
	c.t.Helper()
	alwaysWrong := []awa.HealthCode{awa.Duplicate, awa.OtherCluster, awa.DataDamaged}
	seen := map[awa.HealthCode]int{}
	counts := map[awa.HealthCode]int{}
	for i, w := range answers {
		for _, health := range w.Health {
			code := awa.HealthCode(health.Code)
			seen[code]++
			var wrong bool
			switch {
			case code == awa.Unlisted:
				wrong = !c.namesUnlisted(health.Agent+" "+health.Text, span{w.began, w.ended}, servers)
			case slices.Contains(alwaysWrong, code):
				wrong = true
			case strings.Contains(health.Text, awa.SeeReset):
				waits := strings.Contains(health.Text, "if this lasts, run")
				wrong = !waits || lasted(answers[:i+1], health.Code) >= time.Minute
			}
			if !wrong {
				continue
			}
			counts[code]++
			if counts[code] <= examplesMost {
				c.t.Errorf("%swrong advice about a healthy agent: %s, asked at %s, said %s: %s", faultPrefix, w.asked,
					w.began.Format(clockFormat), code, health.Text)
			}
		}
	}
	c.t.Logf("%d answers of check_awa had these health codes: %v. Wrong advice: %v.", len(answers), seen, counts)
}

// lasted returns how long the agent that gave the last answer has reported a health code without a break.
func lasted(answers []witnessed, code string) time.Duration {
	last := answers[len(answers)-1]
	since := last.began
	for _, w := range slices.Backward(answers) {
		if w.asked != last.asked {
			continue
		}
		if !w.hasCode(code) {
			break
		}
		since = w.began
	}
	return last.began.Sub(since)
}

// hasCode reports whether a health code is active for any agent.
func (a answer) hasCode(code string) bool {
	for _, health := range a.Health {
		if health.Code == code {
			return true
		}
	}
	return false
}

// namesUnlisted reports whether a text has the name or address of an agent that was not on the list at the time.
func (c *chaos) namesUnlisted(text string, during span, servers []*agent) bool {
	return slices.ContainsFunc(servers, func(a *agent) bool {
		named := regexp.MustCompile(`\b(` + a.name + `|` + regexp.QuoteMeta(a.host.addr) + `)\b`).MatchString(text)
		return named && slices.ContainsFunc(c.unlisted[a], during.overlaps)
	})
}
