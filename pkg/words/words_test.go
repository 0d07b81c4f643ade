package words_test

import (
	"strings"
	"testing"

	"are-we-alive/pkg/words"
)

func TestNames(t *testing.T) {
	for names, want := range map[string]string{
		"web2":                           "web2",
		"web10 web2":                     "web2 and web10",
		"n3 n1 n2 n7":                    "n1-n3 and n7",
		"db-09 db-10 db-11":              "db-09 to db-11",
		"alpha beta gamma delta omega":   "alpha, beta and 3 more",
		strings.Repeat("long", 9) + " z": strings.Repeat("long", 9) + " and 1 more",
	} {
		if got := words.Names(strings.Fields(names), 24); got != want {
			t.Errorf("Names(%s) = %q, want %q", names, got, want)
		}
	}
}

func TestSome(t *testing.T) {
	for parts, want := range map[string]string{"": "", "a b c": "a, b and c", "a b c d e": "a, b, c and 2 more"} {
		if got := words.Some(strings.Fields(parts)); got != want {
			t.Errorf("Some(%s) = %q, want %q", parts, got, want)
		}
	}
}

func TestCapitalize(t *testing.T) {
	for text, want := range map[string]string{
		"": "", "server up": "Server up", "wait: soon": "Wait: soon", "web1 is up": "web1 is up", "db-a is up": "db-a is up",
		"ntfy://host fails": "ntfy://host fails", "3 are needed": "3 are needed",
	} {
		if got := words.Capitalize(text); got != want {
			t.Errorf("Capitalize(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestShorten(t *testing.T) {
	for text, want := range map[string]string{
		"short enough":                       "short enough",
		"the agent of web1, which has ended": "the agent of web1...",
		"the first server (at port 1) fails": "the first server...",
		"a " + strings.Repeat("é", 20):       "a " + strings.Repeat("é", 9) + "...",
	} {
		if got := words.Shorten(text, 24); got != want {
			t.Errorf("Shorten(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestClip(t *testing.T) {
	for input, want := range map[string]string{
		strings.Repeat("x", 80):       strings.Repeat("x", 80),
		strings.Repeat("x", 81):       strings.Repeat("x", 80) + "…",
		strings.Repeat("x", 79) + "ä": strings.Repeat("x", 79) + "…",
	} {
		if got := words.Clip(input); got != want {
			t.Errorf("%q became %q", input, got)
		}
	}
}

func TestOneLine_keepsJoiners(t *testing.T) {
	const text = "\u0646\u0631\u0645\u200c\u0627\u0641 \U0001f469\u200d\U0001f4bb"
	if got := words.OneLine(text); got != text {
		t.Errorf("got %+q, want %+q", got, text)
	}
}

func TestOneLine(t *testing.T) {
	if got := words.OneLine("a\nb\t\x1b[0m\xff\u202eü"); got != "a b ?[0m??ü" {
		t.Errorf("got %q", got)
	}
}
