package report_test

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

func TestFormats_onlyThePluginAltersTexts(t *testing.T) {
	const typed, altered = `"R&D" <a> can't|$5`, "R+D (a) cannot/_5"
	st := cluster(2).with(maintained, 2)
	st.Nodes[1].Node.Reason = typed + "\x1b\u009b"
	st.Nodes[1].Node.Labels = map[string]string{"team": typed}
	r := judge(t, st, "node=n2")
	for format, want := range map[string]string{"table": typed, "nagios": altered} {
		text := render(t, format, r, report.Options{Verbose: 1})
		if strings.Count(text, want+"??") != 2 || !strings.Contains(text, "team="+want) {
			t.Errorf("%s lacks %s in its first line, its labels or its reason:\n%s", format, want, text)
		}
	}
	event := awa.Event{Kind: awa.EventMaintenance, Node: "n2", Why: typed + "\x1b", At: time.Now()}
	assertMatch(t, report.EventText(event), "n2 is under maintenance: "+typed+"?")
}

func TestNagios_leavesOutAQueryThatItWouldAlter(t *testing.T) {
	assertMatch(t, render(t, "nagios", judge(t, websites(), "node=api"), report.Options{Verbose: 1}), "…long/?... …")
}
