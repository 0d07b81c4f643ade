package words_test

import (
	"testing"
	"time"

	"are-we-alive/pkg/words"
)

func TestDuration(t *testing.T) {
	for text, want := range map[string]string{
		"-5s":       "0 s",
		"0s":        "0 s",
		"1ms":       "1 ms",
		"999.9ms":   "999 ms",
		"1s":        "1 s",
		"1.118s":    "1.118 s",
		"47s":       "47 s",
		"59.9999s":  "59.999 s",
		"1m":        "1 min",
		"1m30s":     "1 min 30 s",
		"59m59.9s":  "59 min 59 s",
		"1h":        "1 h",
		"4h0m59s":   "4 h",
		"47h59m":    "47 h 59 min",
		"48h":       "2 d",
		"76h59m59s": "3 d 4 h",
	} {
		d, err := time.ParseDuration(text)
		if got := words.Duration(d); err != nil || got != want {
			t.Errorf("%s is %q (%v), want %q", text, got, err, want)
		}
	}
}
