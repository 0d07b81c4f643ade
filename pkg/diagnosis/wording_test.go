package diagnosis

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestFinding_wordsFitTheirPlace(t *testing.T) {
	at := time.Date(2026, 11, 23, 22, 4, 0, 0, time.UTC)
	nodes := []awa.Node{{Name: "db1"}, {Name: "db2"}}
	reboot := Finding{Cause: Rebooting, Nodes: nodes[:1], Announced: at, At: at}
	rack := Finding{Cause: Unreachable, Nodes: nodes, Label: "rack=r7", Observer: "web1"}
	clocks := Finding{Cause: ClockDiffers, Nodes: nodes, Observer: "web1"}
	contact := Finding{Cause: OtherAgent, Nodes: []awa.Node{{Name: "db1", Host: "db1"}}}
	all := []string{reboot.Reason(), rack.Headline(), contact.Advice().String(), clocks.Advice().On}
	testaid.Golden(t, "testdata/places.golden", strings.Join(all, "\n")+"\n", *update)
}

func TestFinding_MaintainCommand_survivesAChat(t *testing.T) {
	for label, want := range map[string]string{
		"rack=r7":               "--label rack=r7",
		"owner=ops@example.org": "--label owner=ops@example.org",
		"team=R&D":              "--label 'team=R&D'",
		"owner=@netops":         "db1 db2",
		"owner=<ops>":           "db1 db2",
		"team=R&amp;D":          "db1 db2",
		"note=`id`":             "db1 db2",
	} {
		f := Finding{Nodes: []awa.Node{{Name: "db1"}, {Name: "db2"}}, Label: label}
		if got := f.MaintainCommand(2); got != "awa-agent node maintain "+want {
			t.Errorf("%s: got %q, want the arguments %s", label, got, want)
		}
	}
}
