package notify

import (
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// Text is a notification. Title is what happened, and Body is what to do.
type Text struct{ Title, Body string }

// Size limits of a Text in bytes. Pushover accepts 250 and 1024, and a mail line 998.
const (
	maxTitle = 240
	maxBody  = 980
)

// Test returns a Text that tests delivery.
func Test(agent string) Text {
	return Text{"Test of notifications from " + agent, "This URL works from " + agent + ". Nothing is wrong."}
}

// Drill returns t marked as a drill.
func (t Text) Drill() Text {
	return Text{"DRILL: " + t.Title, strings.TrimSpace(t.Body + "\nThis is a drill: nothing is wrong.")}
}

// markup replaces the characters that start markup or a mention in any service. No escape syntax works in all of
// them.
var markup = strings.NewReplacer("<", "(", ">", ")", "@ ", "@ ", "@", "@ ", "`", "'", "](", "] (", "&#", "& #",
	"*", "∗", "~~", "~ ~", "__", "_ _", "||", "| |")

// plain returns t cleaned, shortened and without markup.
func (t Text) plain() Text {
	var lines []string
	for line := range strings.SplitSeq(t.Body, "\n") {
		lines = append(lines, markup.Replace(awa.CleanText(line)))
	}
	title := markup.Replace(awa.CleanText(t.Title))
	return Text{words.Shorten(title, maxTitle), words.Shorten(strings.Join(lines, "\n"), maxBody)}
}

// TextFor returns the notification for a notify URL. It includes ended problems only if resolved is set, and is zero if
// there is nothing to send.
func (m Message) TextFor(resolved bool) Text { return m.story.text(resolved) }
