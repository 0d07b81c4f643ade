package events_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// Each text is about a node, and has a character for each minute: its event, or a space for none.
func TestPeriod_ownLine(t *testing.T) {
	dark := awa.Event{Kind: awa.EventOffline, Verdict: awa.Offline, Cause: string(diagnosis.OwnLine)}
	broken := awa.Event{Kind: awa.EventOffline, Verdict: awa.Offline, Cause: string(diagnosis.HTTPStatus)}
	kinds := map[rune]awa.Event{'.': online, 'n': offline, 'l': dark, '5': broken}
	for name, c := range map[string]struct {
		websites []string
		server   string
		want     string // each node's minutes in doubt
	}{
		"the first one back ends no doubt": {websites: []string{".l  .", ".l   ."}, want: "3 4"},
		"the first to fail had no doubt":   {websites: []string{".n   .", ". l  ."}, want: "4 3"},
		"one stays away":                   {websites: []string{".l  .", ".l"}, want: "3 5"},
		"the line was back only briefly":   {websites: []string{".l.l      .", ".l        ."}, want: "8 9"},
		"one was dead before":              {websites: []string{".n       .", ".    l   ."}, want: "0 4"},
		"one was back before":              {websites: []string{".n.", ". l     ."}, want: "0 6"},
		"one answered":                     {websites: []string{".5  .", ".l  ."}, want: "0 3"},
		"no event has a doubt":             {websites: []string{".n  .", ".n  ."}, want: "0 0"},
		"a server failed too":              {websites: []string{".l     ."}, server: ".n.", want: "6 0"},
	} {
		t.Run(name, func(t *testing.T) {
			texts := c.websites
			if c.server != "" {
				texts = append(texts, c.server)
			}
			var all []awa.Event
			current := make([]awa.NodeStatus, len(texts))
			for i, text := range texts {
				current[i].Node.ID = uint64(i + 1)
				if i < len(c.websites) {
					current[i].Node.Extra = map[string]json.RawMessage{awa.KeyTCP: []byte(`[443]`),
						awa.KeyHTTP: []byte(`{"url":"https://shop.example.com/"}`)}
				}
				for n, character := range text {
					if e, ok := kinds[character]; ok {
						e = at(n, e)
						e.ID = uint64(len(all) + 1)
						e.NodeID = current[i].Node.ID
						all = append(all, e)
					}
				}
			}
			var got []string
			for _, n := range uptimesOf(t, events.Period{Since: start, Until: minute(30)}, all, current, minute(30)) {
				got = append(got, fmt.Sprint(time.Duration(n.Uptimes[0].OwnLine).Minutes()))
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}
