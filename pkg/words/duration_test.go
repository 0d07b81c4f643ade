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

func TestParseDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "0d": 0, "-5s": -5 * time.Second, "1.5h": 90 * time.Minute, "7d": 168 * time.Hour, "1d12h": 36 * time.Hour,
		"1d500ms": 24*time.Hour + time.Second/2, "106751d23h": 2562047 * time.Hour,
	} {
		if got, err := words.ParseDuration(text); got != want || err != nil {
			t.Errorf("%q is %v (%v), want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "7", "d", "d12h", "1.5d", "-1d", "+1d", "1d12", "1d0", "1d-1h", "1d+1h", "1d1d", "1h1d",
		"1d 1h", "1day", "106752d", "106751d24h", "4294967295d", "768614336404564651d"} {
		want := `"` + text + `" is not a time: use one such as 30m, 2h or 7d`
		if got, err := words.ParseDuration(text); err == nil || err.Error() != want {
			t.Errorf("%q is %v (%v), want a refusal", text, got, err)
		}
	}
}

func TestWithoutDays(t *testing.T) {
	for text, want := range map[string]string{
		"3d": "72h", "1d12h": "36h", "1d30m": "24h30m0s", "120m": "120m", "1d12": "1d12", "never": "never", "": "",
	} {
		if got := words.WithoutDays(text); got != want {
			t.Errorf("%q is %q, want %q", text, got, want)
		}
	}
}

func TestLastedExactly(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "", time.Millisecond: "100 ms", 320 * time.Millisecond: "300 ms", 9960 * time.Millisecond: "10 s",
		59*time.Second + 900*time.Millisecond: "59 s",
		4*time.Minute + 12*time.Second:        "4 min 12 s", 3 * time.Hour: "3 h", 51*time.Hour + 59*time.Minute: "2 d 3 h",
	} {
		if got := words.LastedExactly(d); got != want {
			t.Errorf("%v is %q, want %q", d, got, want)
		}
	}
}

func TestFirstPeriod(t *testing.T) {
	for d, want := range map[time.Duration]string{
		time.Second: "first minute", 11 * time.Minute: "first 11 minutes", time.Hour: "first hour",
	} {
		if got := words.FirstPeriod(d); got != want {
			t.Errorf("%v: got %q, want %q", d, got, want)
		}
	}
}

func TestPeriod(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "1 minute", 59 * time.Minute: "59 minutes", 119 * time.Minute: "1 hour", 47 * time.Hour: "47 hours",
		167 * time.Hour: "7 days",
	} {
		if got := words.Period(d); got != want {
			t.Errorf("%v is %q, want %q", d, got, want)
		}
	}
}
