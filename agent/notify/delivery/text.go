package delivery

import (
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// Text is a notification. Title is what happened, and Body is what to do.
type Text struct {
	Title, Body string
	// Severity decides the priority, for services that have one: high for critical, normal for a warning or "", and quiet
	// for ok, which is the end of a problem.
	Severity awa.Severity
	// Incident identifies the problem, for a URL that HasIncidents. Texts with the same Incident are one incident, which
	// the severity ok closes. It is a word of at most awa.MaxWord characters.
	Incident string
	// Escalates is set if an open incident must alert people again: a warning has turned critical, or has happened again.
	Escalates bool
}

// Size limits of a Text in bytes. Pushover accepts 250 and 1024, and a mail line 998.
const (
	MaxTitle = 240
	MaxBody  = 980
)

// Test returns a Text that tests delivery.
func Test(agent string) Text {
	return Text{Title: "Test of notifications from " + agent, Body: "This URL works from " + agent + ". Nothing is wrong."}
}

// Drill returns t marked as a drill.
func (t Text) Drill() Text {
	t.Title = "DRILL: " + t.Title
	t.Body = strings.TrimSpace(t.Body + "\nThis is a drill: nothing is wrong.")
	return t
}

// Plain returns t cleaned and shortened. Markup is left to the agent that delivers it, of whichever version.
func (t Text) Plain() Text {
	var lines []string
	for line := range strings.SplitSeq(t.Body, "\n") {
		lines = append(lines, awa.CleanText(line))
	}
	t.Title = words.Shorten(awa.CleanText(t.Title), MaxTitle)
	t.Body = words.Shorten(strings.Join(lines, "\n"), MaxBody)
	return t
}
