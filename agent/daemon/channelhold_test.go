package daemon

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/notify"
	notifyconfig "are-we-alive/agent/notify/config"
	"are-we-alive/test/support/testaid"
)

func TestChannelHold(t *testing.T) {
	var urls notifyconfig.Setting
	testaid.NoError(t, urls.UnmarshalText([]byte(`["ntfy://a.example/old", "ntfy://a.example/new"]`)))
	both := notifyconfig.IDs(urls.Targets)
	old := both[:1]
	for name, test := range map[string]struct {
		then func(*channelHold)
		want []string // after each change of the dispatcher's channels, the last id
	}{
		"a new URL gets no alarms": {func(*channelHold) {}, nil},
		"until it is released":     {func(h *channelHold) { h.Hold(nil) }, both[1:]},
		"or its command is gone":   {func(*channelHold) { <-time.After(holdFor + time.Second) }, both[1:]},
		"a withdrawn URL gets none": {func(h *channelHold) {
			h.configure(Config{Notify: urls.Targets[:1]})
			h.Hold(nil)
		}, old},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var got []string
				h := &channelHold{apply: func(s notify.Settings) {
					got = append(got, notifyconfig.IDs(s.Targets)[len(s.Targets)-1])
				}}
				h.configure(Config{Notify: urls.Targets[:1]})
				h.Hold(both) // the old URL can't be held
				h.configure(Config{Notify: urls.Targets})
				if configured := h.Hold(both); !slices.Equal(configured, both) {
					t.Errorf("the configuration has %q, want %q", configured, both)
				}
				test.then(h)
				h.configured() // waits for the timer's function
				if want := slices.Concat(old, old, test.want); !slices.Equal(got, want) {
					t.Errorf("the dispatcher got %q, want %q", got, want)
				}
			})
		})
	}
}
