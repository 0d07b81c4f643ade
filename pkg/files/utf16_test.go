package files

import (
	"testing"
)

func TestIsUTF16(t *testing.T) {
	for text, want := range map[string]bool{
		"\xff\xfe{\x00": true, "\xfe\xff\x00{": true, "{\x00}\x00": true, "\x00{\x00}": true,
		"": false, "{}": false, "\ufeff{}": false, "\x00\x00\x00\x00": false,
	} {
		if got := IsUTF16([]byte(text)); got != want {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}
