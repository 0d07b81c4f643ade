package diagnosis_test

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

func TestFinding_wordsFitTheirPlace(t *testing.T) {
	at := time.Date(2026, 11, 23, 22, 4, 0, 0, time.UTC)
	nodes := []awa.Node{{Name: "db1"}, {Name: "db2"}}
	reboot := diagnosis.Finding{Cause: diagnosis.Rebooting, Nodes: nodes[:1], Announced: at, At: at}
	rack := diagnosis.Finding{Cause: diagnosis.Unreachable, Nodes: nodes, Label: "rack=r7", Observer: "web1"}
	clocks := diagnosis.Finding{Cause: diagnosis.ClockDiffers, Nodes: nodes, Observer: "web1"}
	contact := diagnosis.Finding{Cause: diagnosis.OtherAgent, Nodes: []awa.Node{{Name: "db1", Host: "db1"}}}
	for want, got := range map[string]string{
		"reboot announced at 22:04":                      reboot.Reason(),
		"web1 can't reach any of the 2 nodes of rack=r7": rack.Headline(),
		"Correct the address to join.":                   contact.Advice().String(),
		"db1, db2 and web1":                              clocks.Advice().On,
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
