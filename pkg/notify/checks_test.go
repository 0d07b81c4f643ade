package notify

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/events"
)

func TestTextOf_check(t *testing.T) {
	e := events.MessageEvent{Severity: awa.SeverityCritical,
		Event: awa.Event{Kind: awa.EventRaised, Code: "CHECK:disk", Node: "web3", Why: "critical: 4% free"}}
	text := func() Text {
		return TextOf(events.Message{Nodes: 3, Online: 3, Events: []events.MessageEvent{e}}, true)
	}
	if got := text(); got != (Text{"check disk on web3 is critical", "4% free.\n3 of 3 nodes are online."}) {
		t.Errorf("it begins with %q", got)
	}
	e.Kind, e.Severity, e.Why, e.Lasted = awa.EventCleared, awa.SeverityOK, "", awa.Seconds(12*time.Minute)
	if got := text(); got.Title != "over after 12 min: check disk on web3 failed" {
		t.Errorf("it ends with %q", got)
	}
}
