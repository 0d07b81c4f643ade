package term

import (
	"bytes"
	"testing"
)

// Characters that a terminal would act on are printed as escapes.
func TestPrintable(t *testing.T) {
	for in, want := range map[string]string{
		"web1 ü 日本 €": "web1 ü 日本 €", "\x1b[2J": `\u001b[2J`, "a\nb\tc\r": `a\u000ab\u0009c\u000d`,
		"\x7f\u009b1m":  `\u007f\u009b1m`,
		"\u202egnp.exe": `\u202egnp.exe`, "x\u2028y": `x\u2028y`, "\x9b1m": "\ufffd1m",
	} {
		if got := Printable(in); got != want {
			t.Errorf("%q is printed as %q, want %q", in, got, want)
		}
	}
	var b bytes.Buffer
	if err := PrintJSON(&b, map[string]string{"a": "\x1b\u009b\u202e\n"}); err != nil || b.String() != "{\n  \"a\": "+
		"\"\\u001b\\u009b\\u202e\\n\"\n}\n" {
		t.Errorf("printJSON = %v and wrote %q, want all control characters escaped", err, b.String())
	}
}
