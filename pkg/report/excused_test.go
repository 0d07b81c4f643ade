package report_test

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/say"
)

var switchedOff = both(temporary, stopped(awa.StopShutdown, time.Hour))

// aboveRows returns the first line and the advice of a table.
func aboveRows(t *testing.T, r report.Result, o report.Options) string {
	t.Helper()
	above, _, _ := strings.Cut(render(t, "table", r, o), "\nName ")
	return above
}

func TestAlarm_leavesOutWhatIsOK(t *testing.T) {
	failing := web(5).withVoters("web1").with(checked("mail", "critical", "no queue"), 2)
	for name, c := range map[string]struct {
		st       status
		settings string
		isNamed  bool // web5
	}{
		"a temporary node":      {failing.with(switchedOff, 5), "", false},
		"a stop that is OK":     {failing.with(stopped(awa.StopService, time.Hour), 5), "stopped-state=ok", false},
		"within the range":      {failing.with(silent, 5), "critical=2 warning=1", false},
		"a code that is OK":     {failing.withHealth("web5", awa.DiskFull), "health=disk_full=ok", false},
		"a stop that warns":     {failing.with(switchedOff, 5), "stopped-state=warning", true},
		"a loss of power":       {failing.with(both(temporary, silent), 5), "", true},
		"no alarm":              {web(5).withVoters("web1").with(switchedOff, 5), "", true},
		"a host check":          {failing.with(switchedOff, 5).withHealth("web1", awa.OldList), "node=web5", true},
		"the voter that is off": {web(5).withVoters("web5").with(switchedOff, 5), "", true},
	} {
		t.Run(name, func(t *testing.T) {
			r := judge(t, c.st, c.settings)
			if got := aboveRows(t, r, report.Options{}); strings.Contains(got, "web5") != c.isNamed {
				t.Errorf("got\n%s\nwant web5 named: %t", got, c.isNamed)
			}
			if got := render(t, "json", r, report.Options{}); !strings.Contains(got, `"nodes":["web5"]`) {
				t.Errorf("JSON has no finding about web5: %s", got)
			}
		})
	}
}

func TestAlarm_countsStoppedNodesApart(t *testing.T) {
	st := web(6).withVoters("web1").with(switchedOff, 6).with(silent, 5)
	r := judge(t, st, "")
	assertMatch(t, r.Text(), say.NoAnswer.Plugin("web5")+" (4 of 6 online, 1 stopped)")
	assertMatch(t, r.Title(), say.Offline("web5"))
	assertMatch(t, judge(t, st.with(refusing, 4), "").Title(), "2 of 6 nodes are offline")
}

func TestNotes_haveTheCodesThatAnAlarmLeavesOut(t *testing.T) {
	r := judge(t, web(5).with(silent, 4).withHealth("web5", awa.DiskFull), "health=disk_full=ok")
	var got strings.Builder
	if err := report.Notes(&got, r, report.Options{}); err != nil || !strings.Contains(got.String(), "DISK_FULL on web5") {
		t.Errorf("Notes() = %v, and wrote %q", err, &got)
	}
	if notes := r.ExplainedNotes(); len(notes) != 1 || notes[0].Code != awa.DiskFull {
		t.Errorf("ExplainedNotes() = %v, want DISK_FULL", notes)
	}
}
