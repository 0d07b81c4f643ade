package channels

import (
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestChannel_With(t *testing.T) {
	c, err := Parse("ntfy://a.test/ops")
	testaid.NoError(t, err)
	daily, err := c.With(Filter{After: "1d", Repeat: "1d"})
	testaid.NoError(t, err)
	if !strings.HasSuffix(string(daily.entry), `"after":"24h","repeat":"24h"}`) {
		t.Errorf("the entry is %s, want hours, as in stored entries", daily.entry)
	}
	for want, f := range map[string]Filter{
		"from 1m to 744h":     {Repeat: "1s"},
		"with --except-label": {Label: []string{"env=prod", "env=stage"}},
	} {
		if _, err := c.With(f); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", f, err, want)
		}
	}
}

func TestChannel_With_daysAndHours(t *testing.T) {
	c, err := Parse("ntfy://a.test/ops")
	testaid.NoError(t, err)
	for typed, stored := range map[string]string{ // "" for a refusal
		"1d12h": "36h", "1d30m": "24h30m0s", "2d1h5s": "49h0m5s", "36h": "36h",
		"1d12": "", "1d-1h": "", "1d+1h": "", "d12h": "", "1d1d": "", "31d1h": "",
	} {
		got, err := c.With(Filter{Repeat: typed})
		if (err == nil) != (stored != "") || (err == nil && !strings.Contains(string(got.entry), `"repeat":"`+stored+`"`)) {
			t.Errorf("%s: the entry is %s (%v), want %q", typed, got.entry, err, stored)
		}
	}
}
