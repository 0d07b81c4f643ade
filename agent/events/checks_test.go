package events_test

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

func TestRecorder_Swept_endOfAFailingCheck(t *testing.T) {
	db1 := func(self *awa.Self, checks ...awa.CheckResult) []awa.NodeStatus {
		return []awa.NodeStatus{{Node: awa.Node{ID: 2, Name: "db1"}, Verdict: awa.Online, Self: self,
			Checks: checks}}
	}
	answer := &awa.Self{}
	failing := db1(answer, awa.CheckResult{Name: "raid", State: awa.CheckCritical})
	raid := say.Check("raid", awa.CheckCritical)
	critical, ended, removed := raid.Headline("db1"), raid.End("db1"), say.CheckRemoved("raid", "db1")
	for name, test := range map[string]struct {
		then []awa.NodeStatus
		want string
	}{
		"recovers":         {db1(answer, awa.CheckResult{Name: "raid", State: awa.CheckOK}), ended},
		"restarts":         {db1(answer, awa.CheckResult{Name: "raid", State: awa.CheckPending}), critical},
		"is renamed":       {db1(answer, awa.CheckResult{Name: "md", State: awa.CheckOK}), removed},
		"is removed":       {db1(answer), removed},
		"loses its node":   {nil, removed},
		"reported healthy": {db1(nil), ended},
	} {
		s := &fakeStore{}
		log, stop := startLog(t, s, &testaid.Log{})
		recorder := events.NewRecorder(&list{List: awa.NewList()}, log)
		recorder.Begin("web1")
		recorder.LoadActive()
		for _, nodes := range [][]awa.NodeStatus{failing, failing, test.then, test.then} {
			st := awa.ClusterStatus{Nodes: nodes}
			recorder.Swept(st, diagnosis.Diagnose(st, time.Now()), time.Hour)
		}
		stop()
		if got := report.EventText(s.all[len(s.all)-1]); !strings.HasPrefix(got, test.want) {
			t.Errorf("%s: the last event is %q, want %q", name, got, test.want)
		}
	}
}
