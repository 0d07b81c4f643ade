package documents

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// phrasesFile has the words of each alarm as the documents know them, one "key: phrase" per line.
const phrasesFile = "testdata/phrases.golden"

// notRequoted are the documents that describe the past, or that TestHTTPDocument writes.
var notRequoted = []string{"CHANGELOG.md", "docs/reference/http-api.md"}

// TestDocuments_quotedAlarms fails if an alarm was reworded. -update replaces the old words in the documents. The test
// is not parallel, so that the other tests read the result.
func TestDocuments_quotedAlarms(t *testing.T) {
	current := phrases()
	if *update {
		changes := rewordings(rig.FileText(t, phrasesFile), current)
		for _, file := range rig.Tracked(t) {
			if path.Ext(file) != ".md" || slices.Contains(notRequoted, file) {
				continue
			}
			old := rig.FileText(t, "../../"+file)
			if text := requote(old, changes); text != old {
				testaid.NoError(t, os.WriteFile("../../"+file, []byte(text), 0o644))
			}
		}
	}
	testaid.Golden(t, phrasesFile, current, *update)
}

func TestRequote(t *testing.T) {
	t.Parallel()
	changes := rewordings("a: no reply\nb: NODE is gone\nc: kept\n", "a: silence\nb: NODE has left\nc: kept\n")
	for old, want := range map[string]string{
		"WARNING - db1 is gone: no reply (1 of 2)": "WARNING - db1 has left: silence (1 of 2)",
		"| `no reply` | No reply, so far. |":       "| `silence` | Silence, so far. |",
		`The alarm "db1 is gone" follows.`:         `The alarm "db1 has left" follows.`,
		"connect: no reply within 1s":              "connect: no reply within 1s",
		"If there is no reply, the node is gone.":  "If there is no reply, the node is gone.",
	} {
		if got := requote(old, changes); got != want {
			t.Errorf("requote(%q) = %q, want %q", old, got, want)
		}
	}
}

// phrases returns the content of phrasesFile. It leaves out phrases that are incomplete without further facts.
func phrases() string {
	isComplete := regexp.MustCompile(`^\pL.*\S$`).MatchString
	var all strings.Builder
	for _, cause := range diagnosis.Causes() {
		a := say.Of(cause).From("AGENT")
		for _, p := range [][2]string{
			{"headline", a.Headline("NODE")}, {"end", a.End("NODE")}, {"why", a.Why()}, {"caption", a.Caption()},
			{"advice", a.Advice("NODE")},
		} {
			if isComplete(p[1]) {
				fmt.Fprintf(&all, "%s %s: %s\n", cause, p[0], p[1])
			}
		}
	}
	return all.String()
}

// rewording is a phrase before and after a change.
type rewording struct{ before, after string }

// rewordings compares two versions of phrasesFile. Longer phrases come first, because they can contain shorter ones.
func rewordings(before, after string) (all []rewording) {
	for line := range strings.Lines(before) {
		key, old, _ := strings.Cut(strings.TrimSpace(line), ": ")
		_, rest, isKnown := strings.Cut("\n"+after, "\n"+key+": ")
		if now, _, _ := strings.Cut(rest, "\n"); isKnown && now != old {
			for _, r := range []rewording{{old, now}, {words.Capitalize(old), words.Capitalize(now)}} {
				if !slices.Contains(all, r) { // causes share phrases
					all = append(all, r)
				}
			}
		}
	}
	slices.SortStableFunc(all, func(a, b rewording) int { return cmp.Compare(len(b.before), len(a.before)) })
	return all
}

// requote replaces phrases where punctuation sets them apart, as in a quote or an example. It leaves prose alone.
func requote(text string, changes []rewording) string {
	const start, end = "(?m)(?P<start>^|[`\"]|[-:| ] )", "(?P<end>$|[`\",.:]| [(|]| (?:at|after) \\d)"
	toPattern := strings.NewReplacer("NODE", `(?P<node>[a-z]+\d+)`, "AGENT", `(?P<agent>[a-z]+\d+)`)
	toTemplate := strings.NewReplacer("NODE", "${node}", "AGENT", "${agent}", "$", "$$")
	for _, c := range changes {
		quote := regexp.MustCompile(start + toPattern.Replace(regexp.QuoteMeta(c.before)) + end)
		text = quote.ReplaceAllString(text, "${start}"+toTemplate.Replace(c.after)+"${end}")
	}
	return text
}
