package words

import (
	"strings"
	"testing"
)

// Text wraps at spaces. A word is split only if it is wider than a line.
func TestFold(t *testing.T) {
	tests := map[string]struct {
		in       string
		terminal int
		want     string
	}{
		"no terminal":                  {"aaa bbb", 0, "aaa bbb"},
		"at a blank":                   {"aaa bbb", 6, "aaa\n  bbb"},
		"a word as wide as a line":     {"abcdefgh", 8, "abcdefgh"},
		"a wider command":              {"run a" + NoBreak + "bcdefgh now", 8, "run\n  a" + NoBreak + "bcdefgh\n  now"},
		"a wider word":                 {"abcdefghi", 8, "abcdefgh\n  i"},
		"characters wider than a line": {"データ", 2, "デ\n  ー\n  タ"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			if got := strings.Join(Fold(test.in, test.terminal), "\n"); got != test.want {
				t.Errorf("%q in %d columns is %q, want %q", test.in, test.terminal, got, test.want)
			}
		})
	}
}

func TestParagraph(t *testing.T) {
	fits, tooWide := strings.Repeat("a", PageWidth-len("ok b ")), strings.Repeat("c", PageWidth+1)
	got := strings.Join(Paragraph("ok ", "   ", "b\n  "+fits+" d "+tooWide+" e"), "\n")
	if want := "ok b " + fits + "\n   d\n   " + tooWide + "\n   e"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
