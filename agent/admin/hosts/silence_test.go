package hosts

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/test/support/testaid"
)

func TestWrite_nagiosRemindsOnceAfterAMaintenance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		set, o := testSet(), testOptions()
		set.Nodes[0].Maintenance = time.Now().Add(90 * time.Second).UTC().Format(time.RFC3339)
		o.Position = true
		for minute, want := range []string{"0 0", "0 0", "5 5", "5 5", "5 5", "5 5", "", ""} {
			text := mustWrite(t, nagios(), set, o)
			var intervals []string
			for _, found := range regexp.MustCompile(`notification_interval +(\d+)`).FindAllStringSubmatch(text, -1) {
				intervals = append(intervals, found[1])
			}
			if got := strings.Join(intervals, " "); got != want {
				t.Errorf("Write in minute %d sets the intervals %q, want %q", minute, got, want)
			}
			var err error
			o.Replaces, err = ReadInstalled(text)
			testaid.NoError(t, err)
			<-time.After(time.Minute) // simulated
		}
	})
}
