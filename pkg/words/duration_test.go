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

func TestAgo(t *testing.T) {
	for d, want := range map[time.Duration]string{
		-time.Hour: "0 s", 0: "0 s", 400 * time.Millisecond: "0 s", 59400 * time.Millisecond: "59 s",
		59500 * time.Millisecond: "1 min", time.Hour - time.Second: "59 min", time.Hour: "1 h", 47 * time.Hour: "47 h",
		48 * time.Hour: "2 d", 400 * 24 * time.Hour: "400 d",
	} {
		if got := words.Ago(d); got != want {
			t.Errorf("%v is %q, want %q", d, got, want)
		}
	}
}
