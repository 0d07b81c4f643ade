package events_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// An agent misses the two others for ten minutes, in which a website stays online.
func TestSwept_hadLine(t *testing.T) {
	const cut = 10 * time.Minute
	everyMinute := func(d time.Duration) time.Duration { return d % time.Minute }
	for name, c := range map[string]struct {
		isNear bool
		other  awa.NodeStatus
		age    func(sinceCut time.Duration) time.Duration // of the website's answer
		want   bool
	}{
		"it keeps answering":      {age: everyMinute, want: true},
		"it is in the own subnet": {age: everyMinute, isNear: true},
		"another agent's answer":  {age: everyMinute, other: awa.NodeStatus{ReportedBy: []string{"n4"}}},
		"it has begun to fail":    {age: everyMinute, other: awa.NodeStatus{Web: &awa.WebResult{FailingMS: 1}}},
		"an answer from before":   {age: func(d time.Duration) time.Duration { return d }},
		"the answers end early":   {age: func(d time.Duration) time.Duration { return max(0, d-time.Minute) }},
		"the answers begin late":  {age: func(d time.Duration) time.Duration { return d % (cut - time.Minute) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				stored := &fakeStore{}
				log, stop := startLog(t, stored, &testaid.Log{})
				recorder := events.NewRecorder(&list{List: awa.NewList()}, log)
				recorder.IsFar = func(*awa.NodeStatus) bool { return !c.isNear }
				recorder.Begin("n1")
				recorder.LoadActive()
				began := time.Now()
				sweep := func(others awa.Verdict) {
					<-time.After(awa.DefaultWatch)
					website := c.other
					website.Node = awa.Node{ID: 4, Name: "shop"}.WithPing()
					website.Verdict = awa.Online
					website.Age = c.age(time.Since(began))
					st := awa.ClusterStatus{Agent: "n1", Nodes: []awa.NodeStatus{website}}
					for i, name := range []string{"n1", "n2", "n3"} {
						st.Nodes = append(st.Nodes, awa.NodeStatus{Node: awa.Node{ID: uint64(i + 1), Name: name, UID: name},
							Verdict: others, Since: began, Self: &awa.Self{Started: 1, Time: 9999}})
					}
					st.Nodes[1].Verdict = awa.Online
					recorder.Swept(st, nil, awa.DefaultWatch)
				}
				for range cut / awa.DefaultWatch {
					sweep(awa.Offline)
				}
				sweep(awa.Online)
				stop()
				i := slices.IndexFunc(stored.all, func(e awa.Event) bool { return e.Cause == "cut_off" })
				if i < 0 || stored.all[i].HadLine != c.want {
					t.Errorf("got %+v, want a cut whose HadLine is %v", stored.all, c.want)
				}
			})
		})
	}
}
