package bom

import (
	"errors"
	"io"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestDecode(t *testing.T) {
	for text, want := range map[string]string{
		"":                      "",
		"B\xfcro":               "B\xfcro",
		"\x00\x00\x00\x00":      "\x00\x00\x00\x00",
		"\ufeffBü":              "Bü",
		"\xff\xfeB\x00\xfc\x00": "Bü",
		"\xfe\xff\x00B\x00\xfc": "Bü",
	} {
		r, err := Decode(strings.NewReader(text))
		testaid.NoError(t, err)
		if got, err := io.ReadAll(r); string(got) != want || err != nil {
			t.Errorf("%q gives %q and %v, want %q", text, got, err, want)
		}
	}
	for _, text := range []string{"w\x00e\x00b\x00", "\x00w\x00e\x00b"} {
		if _, err := Decode(strings.NewReader(text)); !errors.Is(err, ErrUnmarkedUTF16) {
			t.Errorf("%q gives %v, want a refusal", text, err)
		}
	}
}
