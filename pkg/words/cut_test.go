package words

import "testing"

func TestCutBytes(t *testing.T) {
	tests := map[string]struct {
		in   string
		n    int
		want string
	}{
		"short":              {"abc", 5, "abc"},
		"just fits":          {"abcde", 5, "abcde"},
		"cut":                {"abcdef", 5, "ab..."},
		"between characters": {"aüüüü", 6, "aü..."},
		"inside one":         {"aüüüü", 7, "aü..."},
		"no UTF-8":           {"\x80\x80\x80\x80\x80\x80", 5, "..."},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			if got := CutBytes(test.in, test.n, "..."); got != test.want {
				t.Errorf("%q cut to %d is %q, want %q", test.in, test.n, got, test.want)
			}
		})
	}
}

func TestCutColumns(t *testing.T) {
	for _, test := range []struct {
		text    string
		columns int
		want    string
	}{
		{"abc", 3, "abc"}, {"abc", 2, "a…"}, {"abc", 1, "…"}, {"abc", 0, ""}, {"データ", 5, "デー…"},
		{"データ", 4, "デ…"}, {"e\u0301e\u0300e", 3, "e\u0301e\u0300e"}, {"web1, web2", 6, "web1…"},
	} {
		if got := CutColumns(test.text, test.columns); got != test.want {
			t.Errorf("%q in %d columns is %q, want %q", test.text, test.columns, got, test.want)
		}
	}
}
