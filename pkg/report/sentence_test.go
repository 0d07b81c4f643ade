package report

import (
	"strings"
	"testing"
	"unicode/utf8"

	"are-we-alive/pkg/words"
)

func TestForPlugin(t *testing.T) {
	tests := map[string]struct{ in, want string }{
		"words stay":             {"connect: connection refused", "connect: connection refused"},
		"letters of any script":  {"Zürich 東京", "Zürich 東京"},
		"perfdata bar":           {"a|b=1", "a/b=1"},
		"quotes":                 {"say \"it's\" `now`", "say its now"},
		"shell":                  {`$(rm) & x;<y> \z`, "_(rm) + x,(y) /z"},
		"two clauses":            {"stop it; else correct the address", "stop it - else correct the address"},
		"line breaks":            {"a\nb\r\nc\u2028d\u0085e", "a b  c d e"},
		"terminal codes":         {"\x1b[31mred\x7f\x00", "?[31mred??"},
		"text that runs back":    {"a\u202eb\u200bc\ufeffd", "a?b?c?d"},
		"no UTF-8":               {"a\xffb\xc3", "a?b?"},
		"a replacement":          {"a\ufffdb", "a?b"},
		"blanks around":          {" \ta b\n", "a b"},
		"private use, no letter": {"\ue000", "?"},
		"nothing":                {"", ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			if got := forPlugin(plain(test.in)); got != test.want {
				t.Errorf("%q became %q, want %q", test.in, got, test.want)
			}
		})
	}
}

func FuzzPlain(f *testing.F) {
	for _, s := range []string{"", "plain", "a|b", "\x00\n\r\t\x1b[0m", "'\"`$(x)\\;<>&", "\xff\xc3\x28",
		"\u2028\u202e\ufeff", "ü漢√", " x ", "\u00a0"} {
		f.Add(s, 20)
	}
	f.Fuzz(func(t *testing.T, s string, n int) {
		got := forPlugin(plain(s))
		checkPlain(t, got)
		if again := forPlugin(got); again != got {
			t.Errorf("%q became %q, and that %q", s, got, again)
		}
		n = 3 + n&0xff
		cut := words.CutBytes(got, n, "...")
		if len(cut) > n || !utf8.ValidString(cut) {
			t.Errorf("%q cut to %d bytes is %q", got, n, cut)
		}
		if p := words.OneLine(s); !utf8.ValidString(p) || strings.ContainsAny(p, "\n\r\t\x00\x7f") {
			t.Errorf("%q became %q", s, p)
		}
	})
}

// checkPlain fails when s is not safe for a monitoring system's line.
func checkPlain(t *testing.T, s string) {
	t.Helper()
	if !utf8.ValidString(s) || strings.ContainsAny(s, "|\"'`\\$&;<>\u2028\u2029\u0085\u202e") ||
		strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r == 0x7f }) {
		t.Errorf("not a safe text: %q", s)
	}
}
